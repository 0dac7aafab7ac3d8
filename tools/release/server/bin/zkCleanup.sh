#!/usr/bin/env bash
ZK_HOME=$(dirname "$(dirname "$(readlink -f "$0")")")
. "$ZK_HOME/bin/zkEnv.sh"

if [ "$1" = --config ]; then
  ZOOCFGDIR=$2
  shift 2
fi
find_config
ZK_CLEANUP_CONFIG=$ZOOCFG exec "$ZK_NODE" "$ZK_HOME/dist/cli/zk-cleanup.js" "$@"
