/** Mistakes in requests, sessions, watches, ACLs and the tree. */
import type { Mutant } from './mutant.ts'

export const SERVICE: readonly Mutant[] = [
  {
    name: 'events come after the replies of their turn',
    file: 'node/tree/watches/watches.ts',
    find: 'watcher.notify(bytes, bytes.length, number)',
    replace: `const late = frame.bytes.slice(0, frame.length)
      void Promise.resolve().then(() => watcher.notify(late, late.length, number))`,
  },
  {
    name: 'an expiry is reported while the session is still being closed',
    file: 'node/pipeline/sessions/attach.ts',
    find: '!pipeline.database.sessions.has(id) ||',
    replace: 'true ||',
    scene: 'clients return while many sessions expire',
  },
  {
    name: 'a reply overtakes the events that wait in a feed',
    file: 'node/pipeline/connections/output.ts',
    find: `if (this.#isBehind) this.takeEvents()
    if (this.#isPostponed)`,
    replace: 'if (this.#isPostponed)',
    scene: 'a burst of writes meets many watchers',
  },
  {
    name: 'a long run of commits is applied in one piece',
    file: 'node/pipeline/writes/commit-backlog.ts',
    find: 'this.#waiting.length === 0 && this.#hasTime()',
    replace: 'true',
    scene: 'a burst of writes meets many watchers',
  },
  {
    name: 'a shared value outlives a setData',
    file: 'node/tree/znodes.ts',
    find: 'this.replies.valueChanged(id)',
    replace: '',
    needsCrowd: true,
  },
  {
    name: 'a shared list changes while it is being sent',
    file: 'node/tree/replies/child-list.ts',
    find: 'names.isExclusive && ',
    replace: '',
    needsCrowd: true,
  },
  {
    name: 'the only watch is never notified',
    file: 'node/tree/database.ts',
    find: 'if (watches.size > 0) watches.dataChanged(',
    replace: 'if (watches.size > 1) watches.dataChanged(',
  },
  {
    name: 'the leader does not hear of sessions on other members',
    file: 'node/member/consensus/effect-runner.ts',
    find: '...quorumPacket(PacketType.ping, zxid, touches)',
    replace: '...quorumPacket(PacketType.ping, zxid, null)',
  },
  {
    name: 'followers let sessions expire by their own clocks',
    file: 'node/pipeline/sessions/expiry.ts',
    find: "role === 'learner' ? [] : global.expire(nowMs, mayExpire)",
    replace: 'global.expire(nowMs + marginMs)',
  },
  {
    name: 'sessions expire after half of their time-out',
    file: 'node/sessions/tracker.ts',
    find: 'session.heardAtMs = nowMs',
    replace: 'session.heardAtMs = nowMs -= session.timeoutMs / 2',
  },
  {
    name: 'a learner keeps a session that has ended',
    file: 'node/pipeline/forwarding/learner.ts',
    find: 'if (!answer.isValid) {',
    replace: 'if (answer.session === 0n) {',
  },
  {
    name: 'a new leader lets no session expire',
    file: 'node/pipeline/sessions/expiry.ts',
    find: '(tracker.get(id) ?? tracker.add(id, timeoutMs, nowMs)).isInherited = true',
    replace: '{}',
  },
  {
    name: 'a session that was moved may still write over its former connection',
    file: 'node/pipeline/writes/write-checks.ts',
    find: 'return session.owner === requester.owner ? ErrorCode.ok : ErrorCode.sessionMoved',
    replace: 'return ErrorCode.ok',
    scene: 'in flight when the session moves',
  },
  {
    name: 'the first ephemeral znode of a session outlives it',
    file: 'node/pipeline/ops/close-session.ts',
    find: 'deleteOwned(checks, sessionId, candidates(checks, sessionId))',
    replace: 'deleteOwned(checks, sessionId, [...candidates(checks, sessionId)].slice(1))',
  },
  {
    name: 'sequence numbers are the number of children',
    file: 'node/pipeline/ops/create.ts',
    find: 'sequenceSuffix(parent.cversion)',
    replace: 'sequenceSuffix(parent.childCount)',
  },
  {
    name: 'setData ignores the expected version',
    file: 'node/pipeline/ops/set-data.ts',
    find: 'if (version !== -1 && version !== node.version) return ErrorCode.badVersion',
    replace: '',
  },
  {
    name: 'delete ignores the expected version',
    file: 'node/pipeline/ops/delete.ts',
    find: 'if (version !== -1 && version !== node.version) return ErrorCode.badVersion',
    replace: '',
  },
  {
    name: 'a check in a multi ignores the expected version',
    file: 'node/pipeline/ops/check.ts',
    find: 'if (version !== -1 && version !== node.version) return ErrorCode.badVersion',
    replace: '',
  },
  {
    name: 'setData ignores the ACL',
    file: 'node/pipeline/ops/set-data.ts',
    find: 'if (!checks.may(requester, node.acl, Perms.write)) return ErrorCode.noAuth',
    replace: '',
  },
  {
    name: 'a multi that fails is applied in part',
    file: 'node/pipeline/writes/prepare.ts',
    find: 'if (firstErrorOf(body) !== undefined) changes.undo()',
    replace: 'if (body.type === OpCode.error) changes.undo()',
  },
  {
    name: 'a read does not wait for the write before it',
    file: 'node/pipeline/requests/receive.ts',
    find: 'if (!isLocalRead || before > 0 ||',
    replace: 'if (!isLocalRead ||',
  },
  {
    name: 'clients that have used less time always overtake',
    file: 'node/pipeline/scheduling/fair-queue.ts',
    find: 'this.#serveUntil(this.#sliceEndMs, arrivalOf)',
    replace: 'this.#serveUntil(this.#sliceEndMs, (_group, index) => index)',
    scene: 'heavy clients saturate a member',
  },
  {
    name: 'a session expires while its request waits for a turn',
    file: 'node/pipeline/pipeline.ts',
    find: '(each.isQueued && each.hasWork)',
    replace: 'false',
    scene: 'heavy clients saturate a member',
  },
]
