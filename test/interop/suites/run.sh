#!/usr/bin/env bash
# npm run test:suites [kazoo] [go]: runs the test suites of other clients. The suites start servers
# themselves, and get ours instead of Apache's. Takes about ten minutes and needs Go and Python 3 on
# the PATH. Tests of TLS and Kerberos are left out.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
root="$PWD"
npm run -s build

CACHE="${ZKCLUSTER_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/zkcluster}"
KAZOO=2.11.0
GO_ZOOKEEPER=v1.0.4
work="$(mktemp -d)"
trap 'chmod -R u+w "$work"; rm -rf "$work"' EXIT
export MAIN="$root/dist/node/main.js" NODE="$root/node_modules/.bin/node"

# The commands that the suites run: `java … -Dname=value … QuorumPeerMain zoo.cfg` and `zkServer.sh
# start-foreground zoo.cfg`.
cat > "$work/java" <<'JAVA'
#!/usr/bin/env bash
for argument; do [[ ! $argument =~ ^-D(zookeeper|readonlymode|java.security.auth) ]] || JVMFLAGS="${JVMFLAGS:-} $argument"; done
export JVMFLAGS
sed -i '/^secureClientPort/d; /^ssl\./d; /^serverCnxnFactory/d; $a fips-mode=false' "$argument"
exec "$NODE" "$MAIN" "$argument" > "$argument.log" 2>&1
JAVA
cat > "$work/zkServer.sh" <<'SERVER'
#!/usr/bin/env bash
exec "$NODE" "$MAIN" "$@"
SERVER
chmod +x "$work/java" "$work/zkServer.sh"

kazoo() {
  local python="$CACHE/kazoo-suite-$KAZOO-sasl"
  if [ ! -e "$python/ready" ]; then
    rm -rf "$python"
    python3 -m venv "$python"
    "$python/bin/pip" install -q "kazoo==$KAZOO" pure-sasl pytest pytest-timeout mock objgraph pyjks 'pyopenssl<24' gevent eventlet
    touch "$python/ready"
  fi
  PATH="$work:$PATH" ZOOKEEPER_PATH="$work" ZOOKEEPER_VERSION=3.9.7 "$python/bin/python" -m pytest \
    -q -W ignore -p no:cacheprovider --timeout 120 --pyargs kazoo.tests -k 'not SSL and not GSSAPI'
}

go_zookeeper() {
  local folder
  folder="$(cd "$work" && go mod download -json "github.com/go-zookeeper/zk@$GO_ZOOKEEPER" | sed -n 's/.*"Dir": "\(.*\)".*/\1/p')"
  cp -r "$folder" "$work/go"
  chmod -R u+w "$work/go"
  cd "$work/go"
  # The client expects the date format of older servers in the answer to `srvr`.
  sed -i 's#(\\d\\d/\\d\\d/\\d\\d\\d\\d #(\\d+-\\d+-\\d+ #; s#"01/02/2006 15:04 MST"#"2006-01-02 15:04 MST"#' flw.go
  ZK_VERSION=3.9.7 ZOOKEEPER_BIN_PATH="$work" go test -timeout 500s -skip TestFLWSrvr ./...
}

for suite in "${@:-kazoo go}"; do
  for name in $suite; do
    case "$name" in
      kazoo) (kazoo) ;;
      go) (go_zookeeper) ;;
      *) echo "there is no suite $name: kazoo, go" >&2; exit 2 ;;
    esac
  done
done
