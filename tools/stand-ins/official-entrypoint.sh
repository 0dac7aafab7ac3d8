#!/bin/sh
# The entry point of the target as-official. Charts without fsGroup rely on it to take over their
# volumes as root.
set -e
if [ "${1:-}" = zkServer.sh ] && [ "$(id -u)" = 0 ]; then
  find -H "$ZOO_DATA_DIR" "$ZOO_DATA_LOG_DIR" "$ZOO_LOG_DIR" ! -user zookeeper -exec chown -h zookeeper {} +
  exec setpriv --reuid zookeeper --regid zookeeper --init-groups "$0" "$@"
fi
[ $# -gt 0 ] || set -- --prepare
exec node /app/dist/node/main.js "$@"
