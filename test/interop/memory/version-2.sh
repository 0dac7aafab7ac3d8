#!/usr/bin/env bash
# npm run test:cgroup2 [-- FILE...]: runs limits.test.ts in an emulated machine with control groups of
# version 2. Needs Debian on amd64, root and `npm run build`. A host that has version 2 needs no such
# machine: there `npm run test:interop -- memory` uses it.
set -euo pipefail
cd "$(dirname "${BASH_SOURCE[0]}")/../../.."
CACHE="${ZKCLUSTER_CACHE:-${XDG_CACHE_HOME:-$HOME/.cache}/zkcluster}"
KERNEL="$CACHE/vmlinuz-cloud-amd64"
WORK="$(mktemp -d)"
trap 'rm -rf "$WORK"' EXIT

if [ ! -e "$KERNEL" ] || ! command -v qemu-system-x86_64 > /dev/null; then
  apt-get update -qq
  DEBIAN_FRONTEND=noninteractive apt-get install -qq -y --no-install-recommends \
    qemu-system-x86 busybox-static cpio e2fsprogs > /dev/null
  # This kernel has ext4, NVMe and the memory controller built in.
  package="$(apt-cache depends linux-image-cloud-amd64 | awk '/Depends:/ { print $2; exit }')"
  (cd "$WORK" && apt-get download -qq "$package" && dpkg-deb -x ./*.deb kernel)
  install -D "$WORK"/kernel/boot/vmlinuz-* "$KERNEL"
fi

ROOT="$WORK/root"
NODE="$(node -p process.execPath)"
mkdir -p "$ROOT"/{bin,proc,sys,dev,tmp,repo}
cp /bin/busybox "$NODE" "$ROOT/bin"
ldd "$NODE" | grep -o '/[^ ]*' | xargs cp -L --parents -t "$ROOT"
cp -r --parents Dockerfile package.json cli client dist lib node test/interop tools \
  node_modules/@exodus/bytes "$ROOT/repo"
cat > "$ROOT/init" << EOF
#!/bin/busybox sh
/bin/busybox --install /bin
mount -t proc none /proc && mount -t sysfs none /sys && mount -t devtmpfs none /dev
mount -t cgroup2 none /sys/fs/cgroup && echo +memory > /sys/fs/cgroup/cgroup.subtree_control
ip link set lo up
# Files in the initramfs would count as the member's memory.
until mount -t ext4 /dev/nvme0n1 /tmp; do sleep 1; done
export NO_COLOR=1 PATH=/bin ZKCLUSTER_ENTRY=/repo/dist/node/main.js ZKCLUSTER_SLOWNESS=30
cd /repo && node --test --test-isolation=none --test-reporter=spec ${*:-test/interop/memory/limits.test.ts} &&
  echo 'all tests have passed'
poweroff -f
EOF
chmod +x "$ROOT/init"
(cd "$ROOT" && find . | cpio --quiet -o -H newc) > "$WORK/initramfs"
mkfs.ext4 -q "$WORK/disk" 8G > /dev/null

timeout 1h qemu-system-x86_64 -accel tcg -m 3000 -smp 1 -nic none -display none -serial stdio -no-reboot \
  -kernel "$KERNEL" -initrd "$WORK/initramfs" -append 'console=ttyS0 quiet panic=-1' \
  -drive "file=$WORK/disk,format=raw,if=none,id=disk,cache=unsafe" -device nvme,drive=disk,serial=1 \
  < /dev/null | tee "$WORK/console"
grep -q 'all tests have passed' "$WORK/console"
