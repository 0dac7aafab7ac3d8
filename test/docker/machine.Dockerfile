# Debian 12 machines with a real systemd, for systemd.test.ts. They have no Node.js on the PATH.
FROM node:26-bookworm-slim AS bare
# The tests run without a network, so apt finds libatomic1 in a local folder.
RUN rm -rf /usr/local/bin/* /usr/local/lib/node_modules /usr/sbin/policy-rc.d \
 && apt-get update -qq && apt-get purge -qq -y libatomic1 \
 && apt-get install -qq -y --no-install-recommends systemd systemd-sysv dbus sudo curl procps openssl \
 && mkdir /srv/apt && cd /srv/apt && apt-get download -qq libatomic1 && mv ./*.deb libatomic1.deb \
 && { dpkg-deb --field libatomic1.deb; echo 'Filename: ./libatomic1.deb'; \
      echo "Size: $(stat -c %s libatomic1.deb)"; echo "SHA256: $(sha256sum < libatomic1.deb | cut -c-64)"; } > Packages \
 && mkdir /srv/online && mv /etc/apt/sources.list* /srv/online/ \
 && echo 'deb [trusted=yes] file:/srv/apt ./' > /etc/apt/sources.list && apt-get update -qq
# These units would touch the kernel or the devices that the container shares with its host.
RUN systemctl mask systemd-sysctl systemd-binfmt proc-sys-fs-binfmt_misc.automount proc-sys-fs-binfmt_misc.mount \
    systemd-modules-load getty.target console-getty systemd-logind sys-kernel-debug.mount sys-kernel-tracing.mount \
    sys-kernel-config.mount sys-fs-fuse-connections.mount dev-hugepages.mount systemd-pstore fstrim.timer \
    apt-daily.timer apt-daily-upgrade.timer e2scrub_all.timer e2scrub_reap systemd-journald-audit.socket systemd-remount-fs \
 && : > /etc/machine-id && echo 'APT::Get::Assume-Yes "true";' > /etc/apt/apt.conf.d/yes
ENV container=docker DEBIAN_FRONTEND=noninteractive
STOPSIGNAL SIGRTMIN+3
ENTRYPOINT []
# Docker mounts the container's own control groups read-only. Version 1 has a mount for each kind.
CMD mount -o remount,rw /sys/fs/cgroup; for c in systemd memory pids; do mount -o remount,bind,rw /sys/fs/cgroup/$c; done; exec /sbin/init

FROM bare AS apache
RUN online='-qq -o Dir::Etc::SourceList=/srv/online/sources.list -o Dir::Etc::SourceParts=/srv/online/sources.list.d' \
 && mkdir -p /usr/share/man/man1 && apt-get $online update \
 && apt-get $online install --no-install-recommends zookeeperd \
 && update-rc.d zookeeper disable && apt-get update -qq
# Ordinary servers have Perl. Without it, purging Apache would fail to delete its user.
RUN online='-qq -o Dir::Etc::SourceList=/srv/online/sources.list -o Dir::Etc::SourceParts=/srv/online/sources.list.d' \
 && apt-get $online update && apt-get $online install --no-install-recommends perl && apt-get update -qq

# Debian's checker for packages, for lintian.test.ts.
FROM node:26-bookworm-slim AS lintian
RUN apt-get update -qq && apt-get install -qq -y --no-install-recommends lintian
