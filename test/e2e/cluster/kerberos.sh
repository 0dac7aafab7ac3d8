#!/usr/bin/env bash
# Builds the Dockerfile's target kerberos. It installs packages, so it needs the slim base, and the mirrors and the
# certificate authorities that this machine uses.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
"$E2E_DIR/image-base.sh" slim > /dev/null 2>&1
printf 'registry=%s\ncafile=/run/authorities.crt\n' "$(npm config get registry)" > "$E2E_STATE/npmrc"
"$E2E_DIR/image-build.sh" localhost/zkcluster-kerberos:e2e . --build-arg BASE=localhost/node:26-trixie-slim \
  --target kerberos --volume /etc/apt/apt.conf.d:/etc/apt/apt.conf.d:ro --volume "$E2E_STATE/npmrc:/ffi/.npmrc:ro" \
  --volume /etc/ssl/certs/ca-certificates.crt:/run/authorities.crt:ro > /dev/null
