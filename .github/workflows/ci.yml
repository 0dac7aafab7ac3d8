name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  # Like a new user: no install step, and the oldest supported Node.js.
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - run: npm test

  # As root in Debian, whose packages the tests install for their peers.
  interop:
    runs-on: ubuntu-24.04
    container:
      image: node:26-bookworm
      # For mounts, loop devices, network namespaces and control groups.
      options: --privileged --cgroupns=host --volume /dev:/dev
    timeout-minutes: 60
    env:
      PRIVILEGED_TESTS: required
    steps:
      - uses: actions/checkout@v5
        with:
          # Tests unpack earlier releases from the history.
          fetch-depth: 0
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          cache: false
      - uses: mamba-org/setup-micromamba@v2
      # The tests install Python only if it is missing. This image has one without venv.
      - run: apt-get update -qq && apt-get install -qq -y --no-install-recommends python3-venv
      - run: npm ci
      # The job `test` lacks the privileges for these two.
      - run: npm run test:io -- early-stop member-config
      - run: npm run test:interop

  docker:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - run: npm ci
      - run: npm run test:docker

  kubernetes:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - name: The image builds from a fresh clone and runs a command
        run: |
          docker build --tag member .
          docker run --rm member sh -c 'test -s /conf/zoo.cfg && zk --help'
      - name: The quickstart creates a kind cluster
        run: npm run quickstart -- --builder docker
      - run: npm run quickstart -- --remove
