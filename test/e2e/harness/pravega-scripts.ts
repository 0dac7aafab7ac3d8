/**
 * Scripts that behave like the start script and the readiness probe of pravega's image 0.2.15. They
 * use only bash and zkCli.sh, and like the originals they don't log in.
 */

/** Needs the variables of `env.sh` in pravega's ConfigMap. */
const COMMON = `
. /conf/env.sh
id=$((\${HOSTNAME##*-} + 1)) conf=/data/conf/zoo.cfg
line() { echo "server.$id=$HOSTNAME.$DOMAIN:2888:3888:$1;2181"; }
reconfig() { zkCli.sh -server "$CLIENT_HOST:2181" reconfig "$@" 2>&1; }
# The headless Service lists only ready pods.
is_any_ready() { (exec 3<>"/dev/tcp/$DOMAIN/2181") 2> /dev/null; }
`

/**
 * A pod with an empty volume registers as an observer, even if it was a voter. If no pod is ready,
 * the first pod starts a new ensemble. The last line of zoo.cfg names the newest dynamic file.
 */
export const PRAVEGA_JOIN: string = `${COMMON}
echo $id > /data/myid
if [ ! -f $conf ]; then
  if is_any_ready; then
    answer=$(reconfig -add "$(line observer)")
    grep '^server\\.' <<< "$answer" > /data/zoo.cfg.dynamic
  else
    [ $id = 1 ]
    line participant > /data/zoo.cfg.dynamic
  fi
  mkdir -p /data/conf
  echo dynamicConfigFile=/data/zoo.cfg.dynamic > $conf
fi
last=$(tail -n 1 $conf)
printf '%s\\n%s\\n' "$SETTINGS" "$last" > $conf
exec zookeeper $conf`

/**
 * The probe removes an observer and adds it again as a voter, and then passes whether that has
 * worked or not. Unlike the original, it keeps the answers in /data/probe.log for the tests.
 */
export const PRAVEGA_READY: string = `${COMMON}
exec 3<>/dev/tcp/127.0.0.1/2181 && echo ruok >&3 && [ "$(cat <&3)" = imok ] || exit 1
is_any_ready || exit 0
file=$(grep '^dynamicConfigFile=' $conf)
own=$(grep "^server\\.$id=" "\${file#*=}") || exit 1
[[ $own == *observer* ]] || exit 0
{ reconfig -remove $id; sleep 1; reconfig -add "$(line participant)"; } >> /data/probe.log
exit 0`
