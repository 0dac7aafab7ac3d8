name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

jobs:
  # Like a new contributor: no install step and no root.
  test:
    runs-on: ${{ matrix.os }}
    timeout-minutes: 15
    strategy:
      fail-fast: false
      matrix:
        include:
          - { os: ubuntu-24.04, node: 20 }
          - { os: ubuntu-24.04, node: 26, npm: latest }
          - { os: macos-15, node: 24 }
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
        with:
          node-version: ${{ matrix.node }}
      - if: matrix.npm
        run: npm install --global npm@${{ matrix.npm }}
      - run: npm test
      # These use the machine's own Node.js and npm.
      - run: npm run test:slow -- client/io/package fresh-clone

  # As root in Debian, whose packages the tests install for their peers.
  suite:
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    container:
      image: node:26-bookworm
      # For mounts, loop devices, network namespaces and control groups.
      options: --privileged --cgroupns=host --volume /dev:/dev
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        include:
          # The job `test` lacks the privileges for the last two files.
          - name: slow
            run: npm run test:slow && npm run test:io -- early-stop member-config
          # The patterns cover every folder of test/interop, including new ones.
          - name: interop-a-to-c
            run: npm run test:interop -- test/interop/[a-c]*/
          - name: interop-d-to-e
            run: npm run test:interop -- test/interop/[d-e]*/
          - name: interop-f-to-l
            run: npm run test:interop -- test/interop/[f-l]*/
          - name: interop-others
            run: npm run test:interop -- test/interop/[!a-l]*/
    env:
      PRIVILEGED_TESTS: required
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # Tests unpack earlier releases from the history.
          fetch-depth: 0
      - uses: ./.github/actions/peers
        with:
          cache: ${{ matrix.name }}
      - run: ${{ matrix.run }}
      - if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: logs-${{ matrix.name }}
          path: |
            build/test-logs
            /tmp/zkcluster-*/server.log

  docker:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
      - uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
        with:
          node-version: 20
      - run: npm ci
      - run: sudo apt-get update
      - run: npm run test:docker

  kubernetes:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
        with:
          node-version: 20
      - name: The image builds from a fresh clone and runs a command
        run: |
          docker build --tag member .
          docker run --rm member sh -c 'test -s /conf/zoo.cfg && zk --help'
      - name: The quickstart creates a kind cluster
        run: npm run quickstart -- --builder docker
      - run: npm run quickstart -- --remove
