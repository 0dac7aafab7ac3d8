#!/usr/bin/env bash
# Builds the Dockerfile's targets as-bitnami and as-official, and for each an image with the same scripts that runs Apache
# (localhost/apache-as-bitnami:3.9 and so on). Like kerberos.sh, it needs the slim base and this machine's mirrors.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
: "${E2E_IMAGES:=$E2E_STATE/build}"
"$E2E_DIR/image-base.sh" slim > /dev/null 2>&1
"$E2E_DIR/apache.sh"
STORAGE_DRIVER="${STORAGE_DRIVER:-overlay}" buildah --root "$E2E_IMAGES/store" --runroot "$E2E_IMAGES/run" \
  pull --quiet "docker-archive:$E2E_STATE/images/apache-zookeeper_3.9.tar" > /dev/null

T="$(mktemp -d)"; trap 'rm -rf "$T"' EXIT
# The scripts call `node`, and this one comes first on the PATH.
install -m755 /dev/stdin "$T/node" <<'S'
#!/bin/bash
/usr/local/bin/node /app/dist/node/main.js --prepare
conf="${ZOO_CONF_DIR:-/opt/bitnami/zookeeper/conf}"
[ ! -f "$conf/java.env" ] || . "$conf/java.env"
JVMFLAGS="$JVMFLAGS -Dzookeeper.electionPortBindRetry=0" exec zookeeper "$conf/zoo.cfg"
S
for target in as-bitnami as-official; do
  "$E2E_DIR/image-build.sh" "localhost/zkcluster-$target:e2e" . --build-arg BASE=localhost/node:26-trixie-slim \
    --target "$target" --build-context content=build/images --volume /etc/apt/apt.conf.d:/etc/apt/apt.conf.d:ro > /dev/null
  cat > "$T/Dockerfile" <<S
FROM localhost/zkcluster-$target:e2e
COPY --from=localhost/apache-zookeeper:3.9 /opt/ /opt/
COPY --from=localhost/apache-zookeeper:3.9 /usr/bin/zookeeper /usr/bin/
COPY node /usr/local/sbin/
S
  "$E2E_DIR/image-build.sh" "localhost/apache-$target:3.9" "$T" > /dev/null
done
