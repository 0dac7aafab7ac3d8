#!/usr/bin/env bash
# obstacle.sh [BIN]: prints why this machine cannot run a Kubernetes cluster, or nothing if it can. BIN is the folder with
# the cluster's programs, which may not be built yet.
set -euo pipefail
BIN="${1:-${E2E_BIN:-}}"

[ "$(uname -s)" = Linux ] || { echo "it runs $(uname -s), not Linux"; exit; }
[ "$(id -u)" = 0 ] || { echo "root permissions are needed"; exit; }
for program in unshare nsenter; do
  command -v "$program" > /dev/null || { echo "the program $program is missing"; exit; }
done
unshare --net --mount --pid --ipc --uts --fork --mount-proc true 2> /dev/null ||
  { echo "the kernel or the container runtime allows no namespaces"; exit; }
unshare --net --mount --fork sh -c 'ip link add slice0 type veth peer name slice1' 2> /dev/null ||
  ! command -v ip > /dev/null || { echo "no virtual network cables can be created (veth)"; exit; }
command -v apt-get > /dev/null || command -v containerd > /dev/null ||
  { echo "containerd is missing, and there is no apt-get to install it"; exit; }
[ -x "$BIN/kubelet" ] || command -v micromamba > /dev/null || command -v go > /dev/null ||
  { echo "Kubernetes is not in $BIN yet, and installing it needs micromamba or Go"; exit; }
# Nodes get a subtree of each hierarchy of control groups (lib.sh).
memory=/sys/fs/cgroup/memory
if [ -e /sys/fs/cgroup/cgroup.controllers ]; then
  memory=/sys/fs/cgroup
  for controller in cpu cpuset memory pids; do
    grep -qw "$controller" "$memory/cgroup.controllers" || { echo "control groups lack the controller $controller"; exit; }
  done
  # A container's processes must leave its group (lib.sh). Those of another pid namespace appear as 0, and cannot be moved.
  [ ! -e "$memory/cgroup.type" ] || ! grep -qx 0 "$memory/cgroup.procs" ||
    { echo "the control group of this container cannot pass on its controllers; start it with --cgroupns=host"; exit; }
fi
mkdir "$memory/obstacle.$$" 2> /dev/null && rmdir "$memory/obstacle.$$" ||
  { echo "no control groups can be created in $memory"; exit; }
