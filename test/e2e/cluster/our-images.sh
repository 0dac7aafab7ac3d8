#!/usr/bin/env bash
# Builds dist/ and the images of the member, the operator and the test clients on BASE, unless they are current. That takes
# a minute or two, which `npm run test:release` would otherwise spend again for each scenario.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
STAMP="$E2E_STATE/images/built-from"

# A missing file changes the digest through its error message.
digest() { { sort -z | xargs -0 sha256sum || true; } 2>&1 | sha256sum; }
# Without git, the time makes every run build.
sources="$({ git ls-files -z --cached --others --exclude-standard -- ':!docs' ':!*.test.ts' || date +%s%N; } | digest)"
# The results count too, because other commands also write to dist/ and build/images/.
state() {
  echo "$E2E_BASE $E2E_ARCH $sources"
  { find dist build/images -type f -print0 2> /dev/null || true; } | digest
  stat -c '%n %Y' "$E2E_STATE"/images/zkcluster-{node,operator,load}_e2e.tar 2> /dev/null || true
}
[ "$(state)" != "$(cat "$STAMP" 2> /dev/null)" ] || { log "our images are current"; exit 0; }

rm -f "$STAMP"
"$E2E_DIR/image-base.sh" "${E2E_BASE/minimal/slim}" > /dev/null 2>&1
npm run -s build
npm run -s stage:images
build() { "$E2E_DIR/image-build.sh" "localhost/zkcluster-$1:e2e" . "${@:2}" > /dev/null; }
if [ "$E2E_BASE" = minimal ]; then member=minimal from="NODE=$BASE"; else member=node from="BASE=$BASE"; fi
build node --target "$member" --build-arg "$from"
build operator --target operator --build-arg "$from"
build load -f test/e2e/Dockerfile --build-arg "BASE=$BASE"
state > "$STAMP"
