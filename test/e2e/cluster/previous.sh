#!/usr/bin/env bash
# Builds the release before this one from the git history, once, and its images with its version as tag. Its charts go to
# E2E_STATE/previous. With --obstacle it only prints why that is impossible, or nothing.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
: "${E2E_PREVIOUS:=$(cat "$E2E_DIR/../../previous-release")}"
if [ "${1:-}" = --obstacle ]; then
  git cat-file -e "$E2E_PREVIOUS^{commit}" 2> /dev/null ||
    echo "the git history with the previous release ($E2E_PREVIOUS) is absent; in a shallow clone, run git fetch --unshallow"
  exit 0
fi
BUILT="${E2E_BIN%/bin}/release-$(git rev-parse --short=12 "$E2E_PREVIOUS^{commit}")"
if [ ! -d "$BUILT" ]; then
  log "building the previous release, $E2E_PREVIOUS"
  T="$(mktemp -d "$BUILT.XXXXXX")"; trap 'rm -rf "$T"' EXIT
  git archive "$E2E_PREVIOUS" | tar -x -C "$T"
  (cd "$T" && npm ci --ignore-scripts --no-audit --no-fund && npm run build && npm run stage:images) > /dev/null
  rm -rf "$T/node_modules"; mv -T "$T" "$BUILT"
fi
version_in() { sed -n 's/^appVersion: //p' "$1/charts/zk-operator/Chart.yaml"; }
for target in node operator; do
  "$E2E_DIR/image-build.sh" "localhost/zkcluster-$target:$(version_in "$BUILT")" "$BUILT" --build-arg "BASE=$BASE" --target "$target" > /dev/null
  # The present images get their version as a tag too, so that the upgrade can rely on the chart's defaults.
  echo "localhost/zkcluster-$target:e2e localhost/zkcluster-$target:$(version_in .)" >> "$E2E_STATE/images/names"
done
ln -sfn "$BUILT/charts" "$E2E_STATE/previous"
