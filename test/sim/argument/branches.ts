/**
 * The branches on which a step of safety.md or leases.md rests. A check says nothing about a branch
 * that no run takes, so `npm run sim:coverage` fails if one of these is never reached.
 */
export interface Branch {
  readonly step: string
  readonly file: string
  /** The first statement of the branch. It occurs exactly once in the file. */
  readonly text: string
}

function inFile(
  file: string,
  ...rows: readonly (readonly [step: string, text: string])[]
): Branch[] {
  return rows.map(([step, text]) => ({ step, file, text }))
}

export const BRANCHES: readonly Branch[] = [
  ...inFile(
    'node/zab/synchronisation/epochs.ts',
    ['safety 1', "'known' :"],
    ['safety 2', "return 'refuse'"],
    ['oracle', 'return (Math.floor(next / LONE_STRIDE)'],
  ),
  ...inFile('node/zab/disks/admission.ts', ['safety 2', 'disk.observe(epoch)']),
  ...inFile('node/zab/disks/own-disk.ts', ['safety 3', '(resync.isOnTrial || !canAskForSnapshot)']),
  ...inFile(
    'node/zab/leading/leader.ts',
    ['safety 3', 'this.#core.leave(`${handle.id} is ahead`)'],
    ['safety 6', 'this.#broadcast.designate(members.lastSeen, history.last)'],
    ['safety 8', "this.#close(handle, 'knows a newer configuration')"],
  ),
  ...inFile(
    'node/zab/synchronisation/sync-plan.ts',
    ['safety 4', "return { kind: 'trunc', zxid: max,"],
    ['safety 4', 'const next = history.zxidAt(from)'],
  ),
  ...inFile('node/zab/synchronisation/leader-sync.ts', [
    'safety 4',
    "this.#core.emit({ do: 'deliverEarly'",
  ]),
  ...inFile(
    'node/zab/following/learner.ts',
    ['safety 4', 'this.#core.disk.requireSnapshot({ isOnTrial: false'],
    ['empty disks', "{ step: 'refill' }"],
  ),
  ...inFile('node/storage/metadata/epoch-files.ts', ['safety 4', 'entered = last\n']),
  ...inFile('node/storage/recovery/truncate.ts', ['safety 4', 'await beforeCut()']),
  ...inFile('node/storage/recovery/received-snapshot.ts', [
    'safety 4',
    "log.info('a snapshot that was received",
  ]),
  ...inFile('node/storage/recovery/recover-member.ts', [
    'safety 5',
    'await removeSnapshotsAfter(options, after)',
  ]),
  ...inFile(
    'node/zab/leading/broadcast.ts',
    ['safety 1', "this.#core.leave('the counter of this epoch is used up')"],
    ['safety 6', 'this.#activate(entry, config)'],
    ['safety 6', 'this.#core.leave(`the new configuration is led by'],
  ),
  ...inFile(
    'node/zab/core.ts',
    ['safety 7', 'members.replaceProposal(members.proven)'],
    ['safety 7', 'this.putInForce(proposed)'],
  ),
  ...inFile('node/zab/observing/observer.ts', ['safety 7', 'this.#core.seeReconfig(config)']),
  ...inFile(
    'node/zab/synchronisation/config-steps.ts',
    ['safety 7', 'core.putInForce(committed)'],
    ['safety 7', '{ configBeforeCut: meanwhile,'],
  ),
  ...inFile('node/member/consensus/config-store.ts', ['safety 7', 'const isInTree']),
  ...inFile('node/zab/election/candidates.ts', ['weights', 'this.#supported.set(from, candidate)']),
  ...inFile(
    'node/sessions/leader-leases.ts',
    ['leases 6', 'session.lostLeases = [...lasting, lease]'],
    ['leases 6', 'return this.#mayMove(session, learner.endMs, nowMs)'],
  ),
  ...inFile(
    'node/sessions/earlier-leases.ts',
    ['leases 7', 'this.#listed.add(id)'],
    ['leases 7', 'this.#named = {'],
  ),
  ...inFile('node/member/clients/leases.ts', [
    'leases 7',
    'this.#memory.unlistedUntil(learner.endMs)',
  ]),
]
