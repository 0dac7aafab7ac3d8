#!/bin/sh
# For start scripts that change zoo.cfg before they call run.sh.
exec node /app/dist/node/main.js --prepare
