#!/usr/bin/env bash
# npm run test:e2e [-- NAME...]: the end-to-end tests (those whose file names contain a NAME).
#
# Starts a throw-away Kubernetes of three nodes in namespaces of this machine (Linux, root), with our
# images and the add-ons that the tests name, and removes it afterwards. E2E_KEEP=1 leaves it
# running. Kubernetes is installed once, into the cache folder (cluster/tools.sh). Several clusters can run
# at the same time if each has its own E2E_NAME and E2E_STATE (a folder).
# With --up instead of names it only starts the cluster (for npm run quickstart).
#
# E2E_ARCH=arm64 (or amd64) builds our images for that architecture, and emulates it if this machine has another one.
# E2E_HELM=3 runs the tests with Helm 3 instead of Helm 4.
# E2E_BASE=slim uses Debian with a shell as base, like the Dockerfile's BASE, and E2E_BASE=minimal derives the minimal images
# from that. The default, tiny, has only Node.js and libc, and is the quickest to build.
#
# With KUBECONFIG set it uses that cluster instead, which must have the images E2E_NODE_IMAGE,
# E2E_NEXT_IMAGE (another version of it), E2E_VERSIONED_IMAGE (one with a tag such as 1.0.0), E2E_OPERATOR_IMAGE and
# E2E_LOAD_IMAGE. Tests that need add-ons are then skipped, unless E2E_ADDONS lists these add-ons.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../.."
CACHE="${ZKCLUSTER_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/zkcluster}"
export E2E_BIN="${E2E_BIN:-$CACHE/e2e/bin}"
export E2E_TOOLS="${E2E_TOOLS:-${E2E_BIN%/bin}/tools}" E2E_NODES="${E2E_NODES:-3}"
export E2E_STATE="${E2E_STATE:-$PWD/.e2e}" PATH="$PWD/node_modules/.bin:$E2E_BIN:$PATH"

# addons FILE...: the add-ons that their header comments list as " * Add-ons: metrics, csi."
addons() { sed -n 's/^ \* Add-ons: \(.*\)\.$/\1/p' "$@" | tr -s ', ' '\n' | sort -u; }
# lacking FILE: add-ons that the cluster of KUBECONFIG does not have
lacking() { local a; for a in $(addons "$1"); do case " ${E2E_ADDONS:-} " in *" $a "*) ;; *) echo "$a" ;; esac; done; }

TESTS=()
[ "${1:-}" != --up ] || { unset KUBECONFIG; ONLY_UP=yes; }
# The folders affect neither the order of the scenarios nor what a NAME selects.
for file in $(find test/e2e -name '*.test.ts' | awk -F/ '{ print $NF, $0 }' | sort | cut -d' ' -f2); do
  chosen=$([ $# -eq 0 ] && echo yes || true)
  for name in "$@"; do
    case "test/e2e/${file##*/}" in *"$name"*) chosen=yes ;; esac
    [ "$name" != "$file" ] || chosen=yes
  done
  [ -n "$chosen" ] || continue
  if [ -n "${KUBECONFIG:-}" ] && [ -n "$(lacking "$file")" ]; then
    echo "$file is left out: E2E_ADDONS does not name $(lacking "$file" | xargs)" >&2
  elif addons "$file" | grep -qx previous && reason="$(test/e2e/cluster/previous.sh --obstacle)" && [ -n "$reason" ]; then
    echo "$file CANNOT RUN: $reason." >&2
    [ $# -eq 0 ] || exit 1
  else
    TESTS+=("$file")
  fi
done
[ ${#TESTS[@]} -gt 0 ] || [ -n "${ONLY_UP:-}" ] || { echo "nothing to run in test/e2e: $*" >&2; exit 2; }
RUN=(node --test --test-concurrency=1 --test-timeout=1800000 "${TESTS[@]}")

case "${E2E_HELM:=4}" in
3) ;;
4) [ -n "${ONLY_UP:-}" ] || PATH="$(test/e2e/cluster/helm4.sh):$PATH" ;;
*) echo "E2E_HELM=$E2E_HELM: expected 3 or 4" >&2; exit 2 ;;
esac

[ -z "${KUBECONFIG:-}" ] || exec "${RUN[@]}"
ADDONS="$(addons /dev/null "${TESTS[@]}" | xargs)"
reason="$(test/e2e/cluster/obstacle.sh)"
[ -z "$reason" ] || { echo "No Kubernetes can be made on this machine: $reason." >&2; exit 1; }

missing=()
case "${E2E_BASE:=tiny}" in
tiny) export BASE=localhost/node-tiny:26-trixie-slim ;;
slim | minimal)
  export BASE=localhost/node:26-trixie-slim
  [ -x /usr/sbin/debootstrap ] || missing+=(debootstrap) ;;
*) echo "E2E_BASE=$E2E_BASE: expected tiny, slim or minimal" >&2; exit 2 ;;
esac
export E2E_BASE
case " $ADDONS " in *" kerberos "* | *" stand-ins "*) [ -x /usr/sbin/debootstrap ] || missing+=(debootstrap) ;; esac
for each in etcd:etcd-server containerd:containerd runc:runc iptables:iptables conntrack:conntrack \
  catatonit:catatonit buildah:buildah openssl:openssl ip:iproute2 pgrep:procps mkfs.xfs:xfsprogs; do
  PATH="$PATH:/usr/sbin:/sbin" command -v "${each%%:*}" > /dev/null || missing+=("${each#*:}")
done
[ -x /usr/lib/cni/bridge ] || missing+=(containernetworking-plugins)
if [ ${#missing[@]} -gt 0 ]; then
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends "${missing[@]}" > /dev/null
fi
# The driver is ours, and may be older than its source.
case " $ADDONS " in
  *" csi "*) [ ! test/e2e/cluster/csi-loop.go -nt "$E2E_BIN/e2e-csi" ] || rm -f "$E2E_BIN/e2e-csi" ;;
esac
tools=(k8s coredns helm)
for each in metrics-server:metrics {e2e-csi,csi-{provisioner,resizer,snapshotter},snapshot-controller}:csi \
  kube-network-policies:netpol addons/crds:crds prometheus:prometheus; do
  case " $ADDONS " in *" ${each#*:} "*) ;; *) continue ;; esac
  [ -e "$E2E_BIN/${each%%:*}" ] || tools+=("${each#*:}")
done
mapfile -t tools < <(printf '%s\n' "${tools[@]}" | sort -u)
test/e2e/cluster/tools.sh "${tools[@]}"
[ ${#TESTS[@]} -eq 0 ] || node test/e2e/install-peers.ts "${TESTS[@]}"

test/e2e/cluster/emulate.sh
test/e2e/cluster/image-pause.sh
# Every node imports all archives when it starts, so those of an earlier run's add-ons are removed.
find "$E2E_STATE/images" -name '*.tar' -regextype posix-extended \
  ! -regex '.*/(pause|zkcluster-(node|operator|load)_e2e)\.tar' -delete
# One at a time, because parallel runs stage their images in the same folder.
mkdir -p build
exec 9> build/e2e.lock
flock 9
E2E_BASE="$E2E_BASE" test/e2e/cluster/our-images.sh
case " $ADDONS " in *" kerberos "*) test/e2e/cluster/kerberos.sh ;; esac
case " $ADDONS " in *" stand-ins "*) test/e2e/cluster/stand-ins.sh ;; esac
# For an upgrade, another image name is enough.
echo localhost/zkcluster-node:e2e localhost/zkcluster-node:e2e-next > "$E2E_STATE/images/names"
echo localhost/zkcluster-node:e2e localhost/zkcluster-node:1.0.0-e2e >> "$E2E_STATE/images/names"
exec 9>&-
for each in apache previous registry; do
  case " $ADDONS " in *" $each "*) "test/e2e/cluster/$each.sh" ;; esac
done

[ -z "${ONLY_UP:-}" ] || exec test/e2e/cluster/cluster-up.sh
[ -n "${E2E_KEEP:-}" ] || trap 'test/e2e/cluster/cluster-down.sh' EXIT
test/e2e/cluster/cluster-up.sh
# Tests start Prometheus, the registry and a KDC themselves, and nodes always exist. The other add-ons run in the cluster.
read -ra up <<< "$(tr ' ' '\n' <<< "$ADDONS" | grep -vxE 'prometheus|nodes|apache|previous|registry|kerberos|stand-ins' | xargs)"
[ ${#up[@]} -eq 0 ] || test/e2e/cluster/addons.sh up "${up[@]}"
# Tests run outside the nodes and share only the cluster's network, because they may stop nodes (test/e2e/cluster/node.sh).
export KUBECONFIG="$E2E_STATE/admin.kubeconfig"
# All these clusters have one address, under which kubectl remembers the kinds of another one.
export KUBECACHEDIR="$E2E_STATE/kubectl-cache"
nsenter --target "$(cat "$E2E_STATE/cp.pid")" --net -- "${RUN[@]}"
