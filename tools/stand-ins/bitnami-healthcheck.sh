#!/bin/sh
# The probe of Bitnami's charts. It needs no quorum, and as a rule starts no Node.js, because probes
# have little time.
port=${ZOO_PORT_NUMBER:-2181}
[ -z "${ZOO_PORT_NUMBER_FILE:-}" ] || port=$(tr -cd 0-9 < "$ZOO_PORT_NUMBER_FILE")
answer=$(printf ruok | timeout "${ZOO_HC_TIMEOUT:-5}" nc localhost "$port")
# A mounted zoo.cfg may have only the port for TLS.
if [ -z "$answer" ] && [ "${ZOO_TLS_CLIENT_ENABLE:-}" = true ]; then
  exec node /app/dist/node/main.js --health
fi
echo "${answer:-no member answers on port $port}"
[ "$answer" = imok ]
