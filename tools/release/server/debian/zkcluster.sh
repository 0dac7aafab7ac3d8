#!/bin/bash
# The service and `zkcluster --check` both start here, so that they see the same settings.
ZK_HOME=/usr/lib/zkcluster
. "$ZK_HOME/bin/zkEnv.sh"
load_settings /etc/default/zkcluster
case "$*" in
  '') set -- --help ;;
  start-foreground | --check | --health) set -- "$1" "${ZOOCFG:-/etc/zkcluster/zoo.cfg}" ;;
esac
exec "$ZK_NODE" "$ZK_HOME/dist/node/zkcluster.js" "$@"
