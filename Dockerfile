# `docker build .` gives the member, `--target minimal` a member without a shell, `--target operator`
# the operator, and `--target kerberos` a member with Kerberos. `as-bitnami` and `as-official` stand
# in for other images (docs/migrate/image.md).
# BASE replaces the default base with any image that has Node.js 24.9 or newer as `node`.
# BUILDER also needs npm and the network, unless `npm run build && npm run stage:images` has
# prepared build/images/ from the same sources.
ARG BASE=""
ARG NODE=docker.io/library/node:26-trixie-slim
ARG DEBIAN=docker.io/library/debian:trixie-slim
ARG BUILDER=${BASE:-${NODE}}

# Dependabot doesn't read arguments, so this line repeats NODE for it. No build uses this stage.
FROM docker.io/library/node:26-trixie-slim AS dependabot

FROM ${BASE:-${NODE}} AS with-npm

# The default base is the official Node.js image without npm, which members never run and whose
# packages often have advisories. Deleting it would need an emulator for other processors, so this
# stage copies the rest onto the same Debian.
FROM ${DEBIAN} AS without-npm
COPY --from=with-npm /usr/local/bin/node /usr/local/bin/
COPY --from=with-npm /usr/local/LICENS[E] /usr/local/
COPY --from=with-npm /usr/lib/*-linux-gnu/libatomic.so.1 /usr/lib/
COPY --from=with-npm /etc/passwd /etc/group /etc/
COPY --from=with-npm --chown=1000:1000 /home/node/ /home/node/

# The result is only JavaScript, so images for other processors need no emulation.
FROM --platform=${BUILDPLATFORM} ${BUILDER} AS build
USER 0
WORKDIR /src
COPY . .
RUN ["node", "tools/stage-if-needed.ts"]

# `--build-context content=build/images` replaces both stages, so that nothing is compiled.
FROM scratch AS content
COPY --from=build /src/build/images/ /

# Only Node.js and the libraries that it links to. The script runs on the builder's own processor.
FROM --platform=${BUILDPLATFORM} ${BUILDER} AS minimal-root
USER 0
COPY --from=with-npm / /source/
COPY --from=content /minimal-root/ /script/
RUN ["node", "/script/minimal-root.mjs", "/source", "/minimal"]

FROM scratch AS only-node
COPY --from=minimal-root /minimal/ /
ENV PATH=/usr/local/bin:/usr/bin

FROM ${BASE:-only-node} AS operator
ARG VERSION=0.9.0
ARG REVISION=unknown
LABEL org.opencontainers.image.title="zkcluster-operator" \
      org.opencontainers.image.description="Runs ZooKeeper ensembles on Kubernetes" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
ENV NODE_ENV=production
COPY --from=content /operator/ /app/
USER 1000:1000
EXPOSE 8080 8081
STOPSIGNAL SIGTERM
ENTRYPOINT ["node", "/app/dist/operator/main.js"]
CMD []

FROM ${BASE:-without-npm} AS member
ARG VERSION=0.9.0
ARG REVISION=unknown
LABEL org.opencontainers.image.title="zkcluster" \
      org.opencontainers.image.description="A ZooKeeper 3.9 member" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
# zk, zkCli.sh and zkServer.sh are in /app/bin. Without `env` in the image, use: node /app/bin/zk
ENV NODE_ENV=production \
    PATH="${PATH:-/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin}:/app/bin"
# Otherwise the C library keeps the memory of deleted znodes (docs/troubleshooting/memory.md), and
# a separate pool of free memory for each of V8's threads.
ENV GLIBC_TUNABLES=glibc.malloc.mmap_threshold=393216:glibc.malloc.trim_threshold=8388608:glibc.malloc.arena_max=1
# Any user may write to /data, /datalog and /logs. Root's group may also write to /conf, because
# OpenShift runs containers as any user of that group.
COPY --from=content --chown=1000:0 /folders/ /
COPY --from=content /entrypoint/ /
COPY --from=content /node/ /app/
USER 1000:1000
# Not /conf: a new container would get the zoo.cfg that an old one wrote from its variables.
VOLUME ["/data", "/datalog", "/logs"]
EXPOSE 2181 2888 3888 7000 8080
STOPSIGNAL SIGTERM
# The member tells the health check its port in this folder, which is writable even with --read-only.
ENV ZK_HEALTH_DIR=/dev/shm
HEALTHCHECK --interval=10s --timeout=15s --start-period=30s --retries=3 \
  CMD ["/docker-healthcheck.sh"]
# Arguments configure the member, or name another program to run.
ENTRYPOINT ["node", "/app/dist/node/main.js"]
CMD []

# The same member without a shell. `env` and `tar` are small programs of ours (cli/io/minimal).
FROM only-node AS minimal
ARG VERSION=0.9.0
ARG REVISION=unknown
LABEL org.opencontainers.image.title="zkcluster-minimal" \
      org.opencontainers.image.description="A ZooKeeper 3.9 member" \
      org.opencontainers.image.licenses="Apache-2.0" \
      org.opencontainers.image.version="${VERSION}" \
      org.opencontainers.image.revision="${REVISION}"
ENV NODE_ENV=production PATH=/usr/local/bin:/usr/bin:/app/bin
ENV GLIBC_TUNABLES=glibc.malloc.mmap_threshold=393216:glibc.malloc.trim_threshold=8388608:glibc.malloc.arena_max=1
COPY --from=content --chown=1000:0 /folders/ /
COPY --from=content /minimal/ /usr/bin/
COPY --from=content /node/ /app/
USER 1000:1000
VOLUME ["/data", "/datalog", "/logs"]
EXPOSE 2181 2888 3888 7000 8080
STOPSIGNAL SIGTERM
HEALTHCHECK --interval=10s --timeout=15s --start-period=30s --retries=3 \
  CMD ["node", "/app/dist/node/main.js", "--health"]
ENTRYPOINT ["node", "/app/dist/node/main.js"]
CMD []

# The native parts of Kerberos. These two stages run programs of the image's own processor, and need
# the network and a BASE with npm and apt.
FROM with-npm AS ffi
USER 0
WORKDIR /ffi
COPY --from=content /kerberos/ ./
RUN npm ci --ignore-scripts --no-audit --no-fund

FROM member AS kerberos
USER 0
RUN apt-get update -qq \
 && apt-get install -qq -y --no-install-recommends libgssapi-krb5-2 \
 && rm -rf /var/lib/apt/lists/*
COPY --from=ffi /ffi/node_modules/ /app/node_modules/
USER 1000:1000

# What the probes and scripts of other people's charts call. Like Kerberos, this needs the network,
# and a BASE with apt.
FROM member AS stand-in
USER 0
RUN apt-get update -qq \
 && apt-get install -qq -y --no-install-recommends curl netcat-openbsd openssl procps wget \
 && rm -rf /var/lib/apt/lists/* \
 && if id node; then userdel node; fi \
 && groupadd --non-unique --gid 1000 zookeeper \
 && useradd --non-unique --uid 1000 --gid zookeeper zookeeper

# It starts as root, and its entry point continues as the user zookeeper.
FROM stand-in AS as-official
ENV ZK_STANDS_IN_FOR=official ZOOCFGDIR=/conf \
    ZOO_CONF_DIR=/conf ZOO_DATA_DIR=/data ZOO_DATA_LOG_DIR=/datalog ZOO_LOG_DIR=/logs
COPY --from=content /as-official/ /
# For ./bin/zkCli.sh.
WORKDIR /app
ENTRYPOINT ["/docker-entrypoint.sh"]
CMD ["zkServer.sh", "start-foreground"]

FROM stand-in AS as-bitnami
ENV ZK_STANDS_IN_FOR=bitnami HOME=/
COPY --from=content /as-bitnami/ /
RUN install -d -m 777 -o 1001 -g 0 /bitnami/zookeeper /bitnami/zookeeper/data \
 && install -d -m 775 -o 1001 -g 0 /opt/bitnami/zookeeper/conf /opt/bitnami/zookeeper/logs
USER 1001
ENTRYPOINT ["/opt/bitnami/scripts/zookeeper/entrypoint.sh"]
CMD ["/opt/bitnami/scripts/zookeeper/run.sh"]

FROM member AS node
