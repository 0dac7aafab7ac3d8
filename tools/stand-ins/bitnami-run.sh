#!/bin/sh
# Starts the member. As root it becomes the owner of the data, so that Bitnami's image can still
# write all files after a change back.
set -e
member='node /app/dist/node/main.js'
[ "$(id -u)" = 0 ] || exec $member "$@"
data=/bitnami/zookeeper/data
owner=$(stat -c %u $data/version-2 2> /dev/null || id -u zookeeper)
for folder in $data ${ZOO_DATA_LOG_DIR:+"$ZOO_DATA_LOG_DIR"}; do
  mkdir -p "$folder"
  chown "$owner" "$folder"
done
# A mounted configuration may be read-only.
(cd /opt/bitnami/zookeeper/conf && chown -f "$owner" . zoo.cfg zoo_jaas.conf) || true
exec setpriv --reuid "$owner" --regid 0 --keep-groups $member "$@"
