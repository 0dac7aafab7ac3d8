#!/usr/bin/env bash
# tools.sh [k8s] [coredns] [helm]: installs the cluster's missing programs into E2E_BIN (default: k8s coredns helm).
# With micromamba, they come from conda-forge in about a minute. Without it, or with E2E_TOOLS_FROM=source, they are
# compiled from their Go modules, which takes ten to twenty minutes and gives a newer Kubernetes.
# tools.sh metrics csi netpol crds prometheus: compiles the add-ons (addons.sh), and puts their manifests in E2E_BIN/addons.
# Programs from Debian's packages (etcd, containerd, runc, CNI plugins, iptables, conntrack) are not built here.
. "$(dirname "${BASH_SOURCE[0]}")/lib.sh"
: "${K8S_VERSION:=1.36.3}" "${COREDNS_VERSION:=v1.13.1}" "${HELM_VERSION:=v3.22.1}"
: "${CONDA_K8S_VERSION:=1.34.3}" "${CONDA_COREDNS_VERSION:=1.8.4}" "${CONDA_HELM_VERSION:=3.19.0}"
: "${E2E_TOOLS_FROM:=$(command -v micromamba > /dev/null && echo conda-forge || echo source)}"
: "${K8S_COMMANDS:=kube-apiserver kube-controller-manager kube-scheduler kubelet kube-proxy kubectl}"
: "${METRICS_SERVER_VERSION:=v0.8.1}" "${CSI_PROVISIONER_VERSION:=v6.4.0}" "${CSI_RESIZER_VERSION:=v2.3.0}"
: "${CSI_SNAPSHOTTER_VERSION:=v8.7.0}" "${NETPOL_VERSION:=v0.8.0}"
: "${PROMETHEUS_OPERATOR_VERSION:=v0.85.0}" "${PROMETHEUS_VERSION:=v0.313.0}" # v0.313.0 is Prometheus 3.13.0
: "${E2E_TOOLS:=$E2E_STATE/tools}" "${E2E_JOBS:=$(nproc)}"
export GOTOOLCHAIN=local GOTELEMETRY=off CGO_ENABLED=0

mkdir -p "$E2E_BIN" "$E2E_TOOLS"
# A second call waits for the first, and then finds its programs.
exec 8> "$E2E_TOOLS/lock"; flock 8
MINOR="$(echo "$K8S_VERSION" | cut -d. -f2)"; STAGING_VERSION="v0.${K8S_VERSION#1.}"
# the staging modules have version v0.0.0 in k8s.io/kubernetes, so this module must pin them
STAGING="api apiextensions-apiserver apimachinery apiserver cli-runtime client-go cloud-provider cluster-bootstrap code-generator component-base component-helpers controller-manager cri-api cri-client csi-translation-lib dynamic-resource-allocation endpointslice externaljwt kms kube-aggregator kube-controller-manager kube-proxy kube-scheduler kubectl kubelet metrics mount-utils pod-security-admission sample-apiserver sample-cli-plugin sample-controller"
[ "$MINOR" -lt 36 ] || STAGING="$STAGING cri-streaming streaming"
# One module for all three, so that client-go and related modules are compiled once, not once for each version.
# base PROGRAM...: creates the module, then builds all programs in one call, so that linking and compiling overlap
base() {
  local d="$E2E_TOOLS/base-$K8S_VERSION-$COREDNS_VERSION-$HELM_VERSION" m c p=k8s.io/component-base/version s
  need go; mkdir -p "$d/coredns"; cd "$d"
  if [ ! -e resolved ]; then
    { echo "module e2e.test/base"; echo; echo "go 1.$([ "$MINOR" -ge 36 ] && echo 26.0 || echo 24.0)"; echo
      # only the needed plugins: CoreDNS's own main program requires the modules of all plugins
      echo "require github.com/coredns/coredns $COREDNS_VERSION"; echo
      echo "replace ("; for m in $STAGING; do echo "	k8s.io/$m => k8s.io/$m $STAGING_VERSION"; done; echo ")"; } > go.mod
    rm -f go.sum; coredns_main > coredns/main.go
    # "go get -tool" resolves what the commands import and nothing else; "go mod tidy" would also require the modules of all tests
    # shellcheck disable=SC2046
    go get -tool $(printf "k8s.io/kubernetes/cmd/%s@v$K8S_VERSION " $K8S_COMMANDS) "helm.sh/helm/v3/cmd/helm@$HELM_VERSION"
    go get ./coredns
    : > resolved
  fi
  log "building $*"; s=$(date +%s)
  # without debug information nothing has to be stripped; the linker variables are for Kubernetes' programs, others ignore them
  go build -p "$E2E_JOBS" -trimpath -gcflags=all=-dwarf=false -o "$E2E_BIN/" \
    -ldflags "-s -w -X $p.gitVersion=v$K8S_VERSION -X $p.gitMajor=1 -X $p.gitMinor=$MINOR -X $p.gitTreeState=clean" "$@"
  log "$*: $(( $(date +%s) - s )) s"
}
coredns_main() {
  local p plugins="bind reload health ready errors log cache hosts kubernetes forward"
  echo "package main"; echo; echo 'import ('
  echo '	"github.com/coredns/coredns/core/dnsserver"'; echo '	"github.com/coredns/coredns/coremain"'
  for p in $plugins metrics; do echo "	_ \"github.com/coredns/coredns/plugin/$p\""; done; echo ')'; echo
  echo 'func init() {'; printf '	dnsserver.Directives = []string{"prometheus"'; for p in $plugins; do printf ', "%s"' "$p"; done; echo '}'; echo '}'; echo
  echo 'func main() { coremain.Run() }'
}
# download PROGRAM...: installs the same programs from conda-forge
download() {
  local d="$E2E_TOOLS/conda" p specs=()
  for p in "$@"; do
    case "$p" in
      coredns) specs+=("coredns=$CONDA_COREDNS_VERSION") ;;
      helm) specs+=("kubernetes-helm=$CONDA_HELM_VERSION") ;;
      *) specs+=(kubernetes-{client,node,server}"=$CONDA_K8S_VERSION") ;;
    esac
  done
  need micromamba; log "installing $* from conda-forge"; rm -rf "$d"
  MAMBA_ROOT_PREFIX="$d/mamba" micromamba create -y -q --no-deps -p "$d/env" --override-channels -c conda-forge "${specs[@]}" >&2 ||
    die "could not install $* from conda-forge; set E2E_TOOLS_FROM=source to compile them with Go"
  for p in "$@"; do mv "$d/env/bin/$p" "$E2E_BIN/$p"; done
  rm -rf "$d"
}
# --- add-ons
# addons: one module for all but metrics-server, for the same reason; recreated when the driver has changed; changes to its folder
addons() {
  local d="$E2E_TOOLS/addons-$CSI_PROVISIONER_VERSION-$CSI_RESIZER_VERSION-$CSI_SNAPSHOTTER_VERSION-$NETPOL_VERSION-$PROMETHEUS_VERSION"
  need go; mkdir -p "$d/driver"; cd "$d"
  [ ! -e resolved ] || ! cmp -s "$E2E_DIR/csi-loop.go" driver/main.go || return 0
  cp "$E2E_DIR/csi-loop.go" driver/main.go
  printf 'module e2e.test/addons\n\ngo 1.26.0\n' > go.mod; rm -f go.sum
  go get -tool "$NETPOL/cmd@$NETPOL_VERSION" "$PROMETHEUS/cmd/prometheus@$PROMETHEUS_VERSION" \
    "$CSI/external-provisioner/v6/cmd/csi-provisioner@$CSI_PROVISIONER_VERSION" "$CSI/external-resizer/v2/cmd/csi-resizer@$CSI_RESIZER_VERSION" \
    "$CSI/external-snapshotter/v8/cmd/"{csi-snapshotter,snapshot-controller}"@$CSI_SNAPSHOTTER_VERSION"
  # last, so that the driver takes the versions of the tools: the newest ones may lack its packages
  go get "k8s.io/kubelet@$STAGING_VERSION" ./driver
  : > resolved
}
METRICS=sigs.k8s.io/metrics-server NETPOL=sigs.k8s.io/kube-network-policies CSI=github.com/kubernetes-csi PROMETHEUS=github.com/prometheus/prometheus
# compile PROGRAM PACKAGE [build options]
compile() {
  local o="$1" p="$2" s; shift 2; log "building $o"; s=$(date +%s)
  go build -p "$E2E_JOBS" -trimpath -gcflags=all=-dwarf=false -ldflags "-s -w" -o "$E2E_BIN/$o" "$@" "$p"
  log "$o: $(( $(date +%s) - s )) s, $(du -h "$E2E_BIN/$o" | cut -f1)"
}
# manifests ADD-ON MODULE[@VERSION] FILE...: keeps files of a module, so that a run needs no Go
manifests() {
  local d="$E2E_BIN/addons/$1" m f; go mod download "$2"; m="$(go mod download -json "$2" | sed -n 's/^\t"Dir": "\(.*\)",$/\1/p')"; shift 2; mkdir -p "$d"
  for f in "$@"; do install -m644 "$m"/$f "$d/"; done
}
# in a module of its own, because it needs older Kubernetes libraries than the other add-ons
build_metrics() {
  local d="$E2E_TOOLS/metrics-$METRICS_SERVER_VERSION"
  need go; mkdir -p "$d"; cd "$d"
  printf 'module e2e.test/metrics\n\ngo 1.26.0\n' > go.mod; rm -f go.sum
  go get -tool "$METRICS/cmd/metrics-server@$METRICS_SERVER_VERSION"
  compile metrics-server "$METRICS/cmd/metrics-server"
  manifests metrics "$METRICS" manifests/base/{apiservice,rbac,service}.yaml
}
build_csi() {
  addons; compile e2e-csi ./driver
  compile csi-provisioner "$CSI/external-provisioner/v6/cmd/csi-provisioner"
  compile csi-resizer "$CSI/external-resizer/v2/cmd/csi-resizer"
  compile csi-snapshotter "$CSI/external-snapshotter/v8/cmd/csi-snapshotter"
  compile snapshot-controller "$CSI/external-snapshotter/v8/cmd/snapshot-controller"
  manifests csi "$CSI/external-snapshotter/client/v8" config/crd/snapshot.storage.k8s.io_volumesnapshot{classes,contents,s}.yaml
}
build_netpol() { addons; compile kube-network-policies "$NETPOL/cmd"; manifests netpol "$NETPOL" install.yaml; }
# only Kubernetes service discovery, without Prometheus' many others
build_prometheus() { addons; compile prometheus "$PROMETHEUS/cmd/prometheus" -tags remove_all_sd,enable_kubernetes_sd; }
build_crds() {
  cd "$E2E_TOOLS"
  manifests crds "github.com/prometheus-operator/prometheus-operator@$PROMETHEUS_OPERATOR_VERSION" \
    example/prometheus-operator-crd/monitoring.coreos.com_{podmonitors,servicemonitors,prometheusrules}.yaml
}
[ $# -gt 0 ] || set -- k8s coredns helm
packages=()
want() { [ -x "$E2E_BIN/${1##*/}" ] || packages+=("$1"); }
for t in "$@"; do
  case "$t" in
    k8s) for c in $K8S_COMMANDS; do want "k8s.io/kubernetes/cmd/$c"; done ;;
    coredns) want ./coredns ;;
    helm) want helm.sh/helm/v3/cmd/helm ;;
  esac
done
[ ${#packages[@]} -eq 0 ] || case "$E2E_TOOLS_FROM" in
  conda-forge) download "${packages[@]##*/}" ;;
  source) base "${packages[@]}" ;;
  *) die "E2E_TOOLS_FROM=$E2E_TOOLS_FROM: expected conda-forge or source" ;;
esac
for t in "$@"; do case "$t" in k8s | coredns | helm) ;; *) "build_$t" ;; esac; done
