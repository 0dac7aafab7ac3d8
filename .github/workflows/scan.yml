# Looks for known vulnerabilities in what we ship. It doesn't run for pull requests, because a new
# advisory would fail changes that have nothing to do with it. .grype.yaml lists accepted advisories.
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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - run: npm audit --package-lock-only --include=dev --audit-level=high

  images:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    strategy:
      fail-fast: false
      matrix:
        target: [node, minimal, operator, kerberos, as-bitnami, as-official]
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - run: docker build --target ${{ matrix.target }} --tag zkcluster:scan .
      - uses: anchore/scan-action@e1165082ffb1fe366ebaf02d8526e7c4989ea9d2 # v7.4.0
        with:
          image: zkcluster:scan
          severity-cutoff: high
          only-fixed: true
          output-format: table

  # The .deb has the same files as the tarball, including a Node.js that doesn't follow a tag.
  server-packages:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
        with:
          node-version: 24
          package-manager-cache: false
      - run: sudo apt-get update
      - run: npm run packages -- --fast --arch amd64
      # In a folder, the scanner would look for lock files. In an image, it finds what is installed.
      - run: docker import build/packages/*.tar.gz zkcluster:scan
      - uses: anchore/scan-action@e1165082ffb1fe366ebaf02d8526e7c4989ea9d2 # v7.4.0
        with:
          image: zkcluster:scan
          severity-cutoff: high
          only-fixed: true
          output-format: table
