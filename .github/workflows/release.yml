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

  applications:
    uses: ./.github/workflows/applications.yml

  release:
    needs: [test, scan, applications]
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    permissions:
      contents: write
      packages: write
      id-token: write
      attestations: write
    env:
      GH_TOKEN: ${{ github.token }}
      DEBEMAIL: ${{ vars.MAINTAINER_EMAIL || format('{0}@users.noreply.github.com', github.repository_owner) }}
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
      - name: The pinned Node.js of the packages is the official one
        run: node tools/release/node-runtime.ts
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
      - name: List the digests of the files, the images and the charts
        # With this, a failure of skopeo fails the pipeline.
        shell: bash
        run: |
          cp build/release/SHA256SUMS "$RUNNER_TEMP/subjects"
          (cd build/release && sha256sum SHA256SUMS) >> "$RUNNER_TEMP/subjects"
          for name in zkcluster-{node,minimal,operator,kerberos,as-bitnami,as-official} charts/zk-{operator,cluster}; do
            repository="ghcr.io/${GITHUB_REPOSITORY,,}/$name"
            digest=$(skopeo inspect --raw "docker://$repository:${GITHUB_REF_NAME#v}" | sha256sum | cut -c-64)
            echo "$digest  $repository" >> "$RUNNER_TEMP/subjects"
          done
      # For a private repository, GitHub stores attestations only in its Enterprise Cloud.
      - if: ${{ !github.event.repository.private || vars.ATTEST == 'true' }}
        uses: actions/attest@1e69f48acb82d1966a394da916b4c1698aa569d6 # v4.2.2
        with:
          subject-checksums: ${{ runner.temp }}/subjects
      - run: >-
          gh release create "$GITHUB_REF_NAME" --verify-tag --notes-file "$RUNNER_TEMP/notes.md"
          --prerelease=${{ contains(github.ref_name, '-') }} build/release/*
