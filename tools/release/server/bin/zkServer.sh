#!/usr/bin/env bash
# Takes the commands and variables of Apache's script, so that existing units and roles keep working.
ZK_HOME=$(dirname "$(dirname "$(readlink -f "$0")")")
. "$ZK_HOME/bin/zkEnv.sh"
ZK_MAIN="$ZK_HOME/dist/node/main.js"
STOP_SECONDS=60

if [ "$1" = --config ]; then
  ZOOCFGDIR=$2
  shift 2
fi
case "$1" in
  status | version) ZK_IS_CLIENT=1 find_config "$2" ;;
  *) find_config "$2" ;;
esac
: "${ZOO_LOG_DIR:=$ZK_HOME/logs}"

find_pid_file() {
  echo "Using config: $ZOOCFG" >&2
  [ -z "$ZOOPIDFILE" ] || return 0
  [ -r "$ZOOCFG" ] || fail "$ZOOCFG is missing or not readable. There is an example in $ZK_HOME/conf." 2
  local data
  data=$(tr -d '\0\r' < "$ZOOCFG" |
    LC_ALL=C sed -nE '1s/^[\x80-\xFF]+//; s/\s+$//; s/^\s*dataDir(\s*[=:]|\s)\s*//p' | tail -n 1)
  [ -n "$data" ] || fail "$ZOOCFG has no dataDir." 2
  ZOOPIDFILE="$data/zookeeper_server.pid"
}

# After a reboot, the id in the file may belong to another program. During a swap, it may be Apache's.
is_running() {
  pid=$(cat "$ZOOPIDFILE" 2> /dev/null) &&
    grep -qsaE 'dist/node/main\.js|org\.apache\.zookeeper\.server\.' "/proc/$pid/cmdline"
}

write_pid_file() {
  mkdir -p "$(dirname "$ZOOPIDFILE")" && printf %s "$1" > "$ZOOPIDFILE"
}

start() {
  printf 'Starting zookeeper ... '
  if is_running; then
    echo "already running as process $pid."
    exit 1
  fi
  local output="$ZOO_LOG_DIR/zookeeper-$(id -un)-server-$HOSTNAME.out" answer
  mkdir -p "$ZOO_LOG_DIR" || fail 'FAILED TO START'
  # The pipe closes when the member has opened its ports, or has ended.
  answer=$(
    ZK_STARTED_FD=3 nohup "$ZK_NODE" "$ZK_MAIN" "$ZOOCFG" 3>&1 >> "$output" 2>&1 < /dev/null &
    printf %s $!
    write_pid_file $! 2> /dev/null
  )
  if [[ $answer != *started* ]]; then
    rm -f "$ZOOPIDFILE"
    echo 'FAILED TO START'
    fail "$(tail -v -n 5 "$output")"
  fi
  # Again, because the member may have waited for the disk on which this file belongs.
  pid=${answer/started/}
  if [ "$(cat "$ZOOPIDFILE" 2> /dev/null)" != "$pid" ] && ! write_pid_file "$pid"; then
    kill "$pid"
    fail 'FAILED TO WRITE PID'
  fi
  echo STARTED
}

stop() {
  printf 'Stopping zookeeper ... '
  if ! is_running; then
    echo "no zookeeper to stop ($ZOOPIDFILE names no running server)"
    return
  fi
  kill -s "${1:-TERM}" "$pid" || exit 1
  local end=$((SECONDS + STOP_SECONDS))
  while is_running; do
    ((SECONDS < end)) || fail "process $pid is still running after $STOP_SECONDS seconds."
    sleep 0.1
  done
  rm -f "$ZOOPIDFILE"
  echo STOPPED
}

# As ExecReload of a unit without PIDFile, this ends the service, because systemd can't follow the new
# process. Such units rely on Restart=on-failure, since Java never exits with 0 after a signal.
restart() {
  if is_running && [ "$pid" = "$MAINPID" ] && [ -z "$PIDFILE" ] && grep -qa dist/node/main.js "/proc/$pid/cmdline"; then
    stop USR2
  else
    stop
  fi
  start
}

case "$1" in
  start) find_pid_file; start ;;
  stop) find_pid_file; stop ;;
  restart) find_pid_file; restart ;;
  start-foreground) exec "$ZK_NODE" "$ZK_MAIN" "$ZOOCFG" ;;
  check) exec "$ZK_NODE" "$ZK_MAIN" --check "$ZOOCFG" ;;
  status) exec "$ZK_NODE" "$ZK_HOME/dist/cli/zk-server.js" status "$ZOOCFG" ;;
  version) echo "zkcluster, version $("$ZK_NODE" "$ZK_MAIN" --version)" ;;
  print-cmd)
    [ -z "$LD_LIBRARY_PATH" ] || printf 'env LD_LIBRARY_PATH=%q ' "$LD_LIBRARY_PATH"
    printf '%q %q %q\n' "$ZK_NODE" "$ZK_MAIN" "$ZOOCFG"
    ;;
  *) fail "Usage: $0 [--config folder] start|start-foreground|stop|restart|status|check|version|print-cmd [zoo.cfg]" 2 ;;
esac
