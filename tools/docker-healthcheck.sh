#!/bin/sh
# The image's HEALTHCHECK: succeeds while the member serves clients in a quorum.
# Starting Node.js every ten seconds would cost far more CPU than an idle member uses. So bash asks
# the port that the member has announced (node/io/image/readiness.ts), and Node.js runs only if
# that gives no answer, for example because every port needs TLS.
file="${ZK_HEALTH_DIR:-}/zkcluster-$(readlink /proc/self/ns/mnt)"
answer=$(bash -c '
  read -r protocol host port < "$0" && exec 3<> "/dev/tcp/$host/$port" || exit
  if [ "$protocol" = http ]; then request="GET /ready HTTP/1.0\r\n\r\n"; else request=srvr; fi
  printf "$request" >&3
  read -r -d "" -t 5 answer <&3
  echo "$answer"' "$file" 2> /dev/null)
case $answer in
  *'"ready": false'* | *'not currently serving'* | *'Mode: read-only'*)
    echo 'The member is running, but is not serving clients in a quorum. Its log has the reason.'
    exit 1 ;;
  *'"ready": true'* | *'Mode: '*) exit 0 ;;
esac
exec node /app/dist/node/main.js --health
