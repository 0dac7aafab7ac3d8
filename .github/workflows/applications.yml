# Runs unmodified Solr, HBase, Hadoop and Helix on zkcluster, every week and before a release.
name: Applications

on:
  workflow_dispatch:
  workflow_call:

permissions:
  contents: read

jobs:
  applications:
    runs-on: ubuntu-24.04
    container:
      image: node:26-bookworm
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - uses: ./.github/actions/peers
        with:
          cache: applications
      - run: npm run test:apps
      - if: failure()
        uses: actions/upload-artifact@bbbca2ddaa5d8feaa63e36b76fdaad77386f024f # v7.0.0
        with:
          name: logs-applications
          path: |
            build/test-logs
            /tmp/zkcluster-*/server.log
            /tmp/zkcluster-app-*/*.log
