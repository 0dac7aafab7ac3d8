# A tag such as v1.2.3 publishes that version to the container registry and the releases of the
# repository in which this runs. The npm package is attached as a file.
name: Release

on:
  push:
    tags: ["v*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  scan:
    uses: ./.github/workflows/scan.yml

  release:
    needs: [test, scan]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
    env:
      GH_TOKEN: ${{ github.token }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-node@v5
        with:
          node-version: 24
          package-manager-cache: false
      - name: The tag names the version of package.json
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      # The image with Kerberos installs packages for each processor.
      - uses: docker/setup-qemu-action@v3
      - name: Log in
        run: |
          buildah login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
      - run: >-
          npm run release -- --kerberos --stand-ins --builder buildah --registry "ghcr.io/${GITHUB_REPOSITORY,,}"
          --docs-url "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs"
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file CHANGELOG.md build/release/*
