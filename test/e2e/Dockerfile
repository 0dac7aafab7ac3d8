# Clients for the tests (test/e2e/harness/load.ts). Node.js runs the sources as they are.
ARG BASE=node:26-trixie-slim
FROM ${BASE}
COPY build/images/load/ /app/
USER 1000:1000
ENTRYPOINT ["node", "/app/test/e2e/harness/load.ts"]
CMD []
