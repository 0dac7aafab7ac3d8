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
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with:
          persist-credentials: false
      - uses: actions/setup-node@48b55a011bda9f5d6aeb4c2d9c7362e8dae4041e # v6.4.0
        with:
          node-version: 24
          package-manager-cache: false
      - name: The tag names the version of package.json
        run: test "$GITHUB_REF_NAME" = "v$(node -p 'require("./package.json").version')"
      - name: The changelog has a section for this version
        run: |
          awk -v version="${GITHUB_REF_NAME#v}" '/^## / { own = ($2 == version); next } own' CHANGELOG.md > "$RUNNER_TEMP/notes.md"
          grep -q . "$RUNNER_TEMP/notes.md"
      # The image with Kerberos installs packages for each processor.
      - uses: docker/setup-qemu-action@96fe6ef7f33517b61c61be40b68a1882f3264fb8 # v4.2.0
      # The packages for servers get their libatomic with apt.
      - run: sudo apt-get update
      - name: Log in
        run: |
          buildah login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
          helm registry login ghcr.io --username "$GITHUB_ACTOR" --password-stdin <<< "$GH_TOKEN"
      - run: >-
          npm run release -- --kerberos --stand-ins --builder buildah --registry "ghcr.io/${GITHUB_REPOSITORY,,}"
          --docs-url "$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/docs"
      - run: gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file "$RUNNER_TEMP/notes.md" build/release/*
