#!/bin/sh
# Charts call this with run.sh, whose member writes its own files.
exec "$@"
