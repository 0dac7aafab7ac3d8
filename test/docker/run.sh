#!/usr/bin/env bash
# `npm run test:docker`: builds the images and packages, and tests them with the engine that `docker` uses.
#   -- build          only builds, which needs the network
#   -- test [NAME]    only runs the tests, or those of the file NAME.test.ts
# It needs buildx, Compose and dpkg-deb. The test of compose.yaml needs that file's ports, 2281 to 2283
# and 9090 on this machine, and pulls prom/prometheus if the engine doesn't have it.
set -euo pipefail
cd "$(dirname "$0")/../.."
step="${1:-all}"
case "$step" in all | build | test) ;; *) echo "$step: expected build or test" >&2; exit 2 ;; esac
docker info > /dev/null && docker compose version > /dev/null ||
  { echo 'These tests need a running Docker engine with Compose.' >&2; exit 1; }
if [ "$step" != test ]; then
  for target in node minimal operator as-official as-bitnami; do
    docker build --target "$target" --tag "zkcluster-$target:test" .
  done
  docker compose --project-name zkcluster-test build
  for target in bare apache lintian; do
    docker build --target "$target" --tag "zkcluster-machine-$target:test" - < test/docker/machine.Dockerfile
  done
  node tools/release/server-packages.ts --fast --arch "$(docker version --format '{{.Server.Arch}}')"
fi
[ "$step" = build ] ||
  exec node --test --test-concurrency=1 --test-timeout=900000 "test/docker/${2:-*}.test.ts"
