# The suites that take too long for each commit.
name: Long suites

on:
  schedule:
    - cron: "43 1 * * 6"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  suite:
    name: ${{ matrix.name }}
    runs-on: ubuntu-24.04
    container:
      image: node:26-bookworm
      options: --privileged --cgroupns=host --volume /dev:/dev
    timeout-minutes: 330
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: ordinary days
            run: npm run days -- --days 10
          - name: faults
            run: npm run faults
          - name: procedures
            run: npm run procedures
          - name: suites of other clients
            run: npm run test:suites
          # Each run takes seeds that no earlier run has had.
          - name: simulator
            run: npm run sim -- --seed $((1000000 + GITHUB_RUN_NUMBER * 2000)) --seeds 2000
          - name: Kubernetes scenarios
            run: npm run test:e2e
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
      - run: apt-get update -qq && apt-get install -qq -y --no-install-recommends python3-venv
      - run: npm ci
      - run: ${{ matrix.run }}
