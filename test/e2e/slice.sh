#!/usr/bin/env bash
# npm run test:slice: runs test/e2e/lifecycle/basics.test.ts on its own Kubernetes, if this machine can run one (Linux, root, namespaces).
# Otherwise it prints the reason and succeeds, unless E2E_SLICE=required.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."

CACHE="${ZKCLUSTER_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/zkcluster}"

# Always uses its own cluster: `npm run test:all` must not touch the cluster that kubectl is configured for.
unset KUBECONFIG
reason="$(test/e2e/cluster/obstacle.sh "${E2E_BIN:-$CACHE/e2e/bin}")"
if [ -n "$reason" ]; then
  echo "The end-to-end slice (Kubernetes on this machine) is LEFT OUT: $reason." >&2
  [ "${E2E_SLICE:-}" != required ] || { echo "E2E_SLICE=required: that is a failure." >&2; exit 1; }
  exit 0
fi
# A separate name and folder avoid conflicts with other clusters of this checkout and with leftovers of killed runs.
export E2E_NAME="${E2E_NAME:-zks$$}" E2E_STATE="${E2E_STATE:-$PWD/.e2e/slice-$$}"
remove() {
  # buildah leaves mounts in its store, which would keep the checkout from being deleted.
  findmnt -rno TARGET | grep -F "$E2E_STATE/" | tac | xargs -r umount || true
  rm -rf "$E2E_STATE" || true
}
trap remove EXIT
# Helm 3 is installed with Kubernetes, and the other scenarios test Helm 4.
E2E_HELM="${E2E_HELM:-3}" test/e2e/run.sh basics
