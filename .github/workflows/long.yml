# The suites that take too long for each commit, the comparisons of timing with Apache, and new seeds.
name: Long suites

on:
  schedule:
    - cron: "43 1 * * 6"
  workflow_dispatch:
    inputs:
      seed:
        description: The seed of a run to repeat. Leave it empty for a new one.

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
          - name: quick and slow tests
            run: npm test && npm run test:slow
          - name: interop
            run: npm run test:interop
          - name: behaviours on Apache
            run: npm run test:apache
          - name: ordinary days
            run: npm run days -- --seed "$ZKCLUSTER_SEED" --days 10
          - name: the day of each commit
            run: npm run days -- --seed 15 --days 1
          - name: faults
            run: npm run faults -- --seed "$ZKCLUSTER_SEED"
          - name: procedures
            run: npm run procedures -- --seed "$ZKCLUSTER_SEED"
          - name: suites of other clients
            run: npm run test:suites
          - name: simulator
            run: npm run sim -- --seed "$ZKCLUSTER_SEED" --seeds 2000
          - name: lasting faults
            run: npm run sim -- --liveness --seed "$ZKCLUSTER_SEED" --seeds 10000
          - name: paired scenes
            run: npm run sim -- --remedies --seed "$ZKCLUSTER_SEED" --seeds 1000
          - name: planted mistakes
            run: npm run sim:mutants -- --jobs 4 && npm run sim:archive -- --mutants
          - name: simulated archives
            run: npm run sim:archive -- --seed "$ZKCLUSTER_SEED" --seeds 500
          - name: fuzzing
            run: npm run fuzz -- --seed "$ZKCLUSTER_SEED" --inputs 1000000
    env:
      PRIVILEGED_TESTS: required
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          # Tests unpack earlier releases from the history.
          fetch-depth: 0
      - name: Choose seeds that no earlier run has had
        env:
          SEED: ${{ inputs.seed }}
        run: echo "ZKCLUSTER_SEED=${SEED:-$((1000000 + GITHUB_RUN_NUMBER * 2000))}" | tee -a "$GITHUB_ENV"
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

  applications:
    uses: ./.github/workflows/applications.yml

  # The npm scripts always use the Node.js of package.json, so this job calls `node` itself.
  oldest-node:
    name: TLS and V8's flags on the oldest supported Node.js
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
        with:
          node-version: 24.9.0
      - run: npm ci
      - run: >-
          node --test node/io/tls/*.test.ts
          node/io/process/{v8-flags,garbage,full-collections,memory-watch,system-info}.test.ts

  scenarios:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      groups: ${{ steps.list.outputs.groups }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
        with:
          node-version: 26
      - id: list
        run: echo "groups=$(node tools/e2e-groups.ts)" >> "$GITHUB_OUTPUT"

  kubernetes:
    name: Kubernetes with ${{ matrix.addOns }}
    needs: scenarios
    runs-on: ubuntu-24.04
    container:
      image: node:26-bookworm
      # The runner doesn't load br_netfilter, so the container needs the host's modules.
      options: --privileged --cgroupns=host --volume /dev:/dev --volume /lib/modules:/lib/modules:ro
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.scenarios.outputs.groups) }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          fetch-depth: 0
      - uses: ./.github/actions/peers
        with:
          cache: kubernetes-${{ matrix.addOns }}
      - run: modprobe br_netfilter
      - run: npm run test:e2e -- ${{ matrix.files }}
        env:
          # Removing the cluster would delete its logs.
          E2E_KEEP: "1"
      - if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: cluster-logs-${{ matrix.addOns }}
          path: .e2e/log
          include-hidden-files: true
