/**
 * Files in which most tests are slow, so that `npm test` doesn't even load them. To mark a single
 * test as slow, give it the option `{ tags: ['slow'] }`.
 */
export const SLOW_FILES: readonly string[] = [
  // These tests build the product.
  'client/io/package',
  'node/io/dev/fresh-clone',

  // These tests start many processes, or wait for real timeouts.
  'archive/io/archiver',
  'cli/io/backups/past',
  'cli/io/backups/undo',
  'cli/io/members/cluster',
  'cli/io/members/member-reports',
  'cli/io/shell',
  'client/io/outage',
  'client/io/refusals',
  'client/io/spread',
  'node/io/dev/laptop',
  'node/io/gateway/gateway',
  'node/io/gateway/live-ensemble',
  'node/io/process/adopted-pod',
  'node/io/process/member-config',
  'node/io/process/restored-pod',
  'node/io/process/run-program',
  'node/io/start',
  'operator/io/member-client',
  'test/interop/behaviours/restart',
  'test/interop/behaviours/time',

  // These tests reach the real size limits of a member.
  'cli/io/bulk',
  'cli/io/large-trees',
  'cli/io/large-values',
  'node/pipeline/memory/large-reads',
  'node/pipeline/sessions/session-closer',

  // These tests simulate long histories.
  'archive/io/simulation',
  'operator/controller/scenarios/adopted',
  'operator/controller/scenarios/cannot-write',
  'operator/controller/scenarios/certificates',
  'operator/controller/scenarios/chaos',
  'operator/controller/scenarios/edits',
  'operator/controller/scenarios/hidden-faults',
  'operator/controller/scenarios/holds',
  'operator/controller/scenarios/kerberos',
  'operator/controller/scenarios/member-tls',
  'operator/controller/scenarios/move',
  'operator/controller/scenarios/on-demand',
  'operator/controller/scenarios/overload',
  'operator/controller/scenarios/password',
  'operator/controller/scenarios/rebalance',
  'operator/controller/scenarios/refusals',
  'operator/controller/scenarios/room',
  'operator/controller/scenarios/surroundings',
  'operator/controller/scenarios/services',
  'operator/controller/scenarios/small-ensembles',
  'operator/controller/scenarios/stories',
  'operator/controller/scenarios/truth',
  'operator/controller/scenarios/volumes',
  'operator/migration/advice',
  'operator/migration/migration',
  'test/sim/crash-points',
  'test/sim/file-procedures',
  'test/sim/recipes/recipes',
].map(name => `${name}.test.ts`)
