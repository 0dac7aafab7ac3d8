# Looks for known vulnerabilities in what we ship. It doesn't run for pull requests, because a new
# advisory would fail changes that have nothing to do with it.
name: Vulnerability scan

on:
  schedule:
    - cron: "17 5 * * *"
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  # The npm package and the dashboard are bundles of devDependencies, so --omit=dev would see nothing.
  packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@v5
      - run: npm audit --package-lock-only --include=dev --audit-level=high

  images:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        target: [node, operator, kerberos, as-bitnami, as-official]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - run: docker build --target ${{ matrix.target }} --tag zkcluster:scan .
      - uses: anchore/scan-action@v6
        with:
          image: zkcluster:scan
          severity-cutoff: high
          only-fixed: true
          output-format: table
