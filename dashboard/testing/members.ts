import type { Member, Role } from '../../lib/wire/status/live.ts'

/** Returns a healthy member of an ensemble that has committed 0x42 transactions. */
export function member(id: number, role: Role, changes: Partial<Member> = {}): Member {
  return {
    id,
    role,
    isVoter: role !== 'observing',
    address: `10.0.0.${id}:2181`,
    admin: `http://10.0.0.${id}:8080`,
    zxid: '0x300000042',
    epoch: 3,
    isSynced: true,
    refusal: null,
    connections: 12 * id,
    sessions: 12 * id,
    znodes: 1204,
    dataBytes: 183_000,
    readsPerSecond: 410 * id,
    writesPerSecond: 35,
    latencyMs: { average: 0.4, p99: 2.1 * id },
    fsyncMs: { p99: 3.2 },
    eventLoopMs: { p99: 1.1 },
    disk: { freeBytes: 38e9, sizeBytes: 50e9 },
    uptimeMs: 8_000_000,
    ...changes,
  }
}
