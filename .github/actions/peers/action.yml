name: Prepare for tests with other programs
description: Installs what the tests need in a Debian container, and restores the peers of earlier runs.
inputs:
  cache:
    description: Jobs with the same value share their cached peers.
    required: true
runs:
  using: composite
  steps:
    - uses: actions/setup-go@4a3601121dd01d1626a1e23e37211e3254c1c06c # v6.4.0
      with:
        go-version: "1.26"
        cache: false
    - uses: mamba-org/setup-micromamba@d7c9bd84e824b79d2af72a2d4196c7f4300d3476 # v3.0.0
    - uses: actions/cache@27d5ce7f107fe9357f9df03efb73ab90386fccae # v5.0.5
      with:
        path: ~/.cache/zkcluster
        key: peers-${{ inputs.cache }}-${{ hashFiles('test/interop/peers/**', 'test/e2e/cluster/**', '.node-version') }}
    # A peer from the cache doesn't install Java again, and the image's Python has no venv.
    - shell: bash
      run: |
        git config --global --add safe.directory "$GITHUB_WORKSPACE"
        apt-get update -qq
        apt-get install -qq -y --no-install-recommends default-jdk-headless kmod python3-venv
        npm ci
