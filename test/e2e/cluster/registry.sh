#!/usr/bin/env bash
# Prepares test/e2e/lifecycle/release.test.ts, which cannot reach package registries from the cluster's network: Debian's
# docker-registry in E2E_BIN, and the base images localhost/node-tiny:amd64 and :arm64.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
if [ ! -x "$E2E_BIN/docker-registry" ]; then
  # Only unpacked, because the installation would start a registry on this machine.
  T="$(mktemp -d)"; trap 'rm -rf "$T"' EXIT
  (cd "$T" && apt-get -qq -o APT::Sandbox::User=root download docker-registry && dpkg -x ./*.deb .)
  install -m755 "$T/usr/bin/docker-registry" "$E2E_BIN/"
fi
for arch in amd64 arm64; do E2E_ARCH="$arch" NODE_TAG="$arch" "$E2E_DIR/image-base.sh" tiny > /dev/null 2>&1; done
