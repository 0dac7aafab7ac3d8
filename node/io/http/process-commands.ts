/** The AdminServer's commands that look into the member's process, for `zk report`. */

import { cpus, hostname, loadavg, release, type } from 'node:os'
import { getHeapStatistics } from 'node:v8'
import { readSystemFile } from '../../../lib/base/io/control-groups.ts'
import type { QueryParameters } from '../../admin/command.ts'
import { ALL_HIDDEN, DETAILS_HIDDEN, type Visibility } from '../../admin/details.ts'
import { identityFields, stateFields } from '../../admin/diagnostics.ts'
import type { JsonObject } from '../../admin/json.ts'
import type { AdminView } from '../../admin/view.ts'
import type { Config } from '../../config/config.ts'
import { shownSettings } from '../../config/shown-settings.ts'
import { leaderTimeoutMs } from '../../member/options.ts'
import type { Role } from '../../zab/effects.ts'
import type { RecentLog } from '../log/recent-log.ts'
import { cpuTimes } from '../process/cpu-times.ts'
import { memoryUsage } from '../process/memory-usage.ts'
import { maxMemoryBytes } from '../process/process-memory.ts'

const PROFILE_MAX_SECONDS = 60

export interface ProcessSources {
  readonly config: Config
  readonly recentLog: RecentLog
}

export function diagnosticsAnswer(
  view: AdminView,
  { config }: ProcessSources,
  visibility: Visibility,
): JsonObject {
  return {
    ...identityFields(view),
    process: processFields(),
    ...(visibility.showsDetails() ? { settings: shownSettings(config) } : DETAILS_HIDDEN),
    ...stateFields(view, visibility),
  }
}

export function recentLogAnswer({ recentLog }: ProcessSources, visibility: Visibility): JsonObject {
  return visibility.showsDetails() ? { lines: recentLog.lines() } : ALL_HIDDEN
}

function processFields(): JsonObject {
  const { rss, heapUsed, external } = memoryUsage()
  const { processMs, threadMs, threadWaitMs, limitCores } = cpuTimes()
  const pressureOf = (name: string): string | null =>
    readSystemFile(`/proc/pressure/${name}`).trim() || null
  return {
    pid: process.pid,
    host: hostname(),
    time: new Date().toISOString(),
    uptime_seconds: Math.round(process.uptime()),
    node: process.version,
    system: `${type()} ${release()} ${process.arch}`,
    rss_bytes: rss,
    memory_limit_bytes: maxMemoryBytes(),
    heap_used_bytes: heapUsed,
    heap_limit_bytes: getHeapStatistics().heap_size_limit,
    buffers_bytes: external,
    cpu_ms: Math.round(processMs),
    main_thread_cpu_ms: Math.round(threadMs),
    main_thread_waited_for_cpu_ms: Math.round(threadWaitMs),
    cpu_limit_cores: Number.isFinite(limitCores) ? limitCores : null,
    machine_cores: cpus().length,
    machine_load: loadavg(),
    machine_pressure: {
      cpu: pressureOf('cpu'),
      io: pressureOf('io'),
      memory: pressureOf('memory'),
    },
  }
}

/** Answers `profile?seconds=10`. The caller must have checked the credentials. */
export async function profileAnswer(
  view: AdminView,
  { config }: ProcessSources,
  query: QueryParameters,
): Promise<{ readonly status: number; readonly error: string | null }> {
  const text = query.get('seconds') ?? '10'
  const seconds = /^\d{1,2}$/.test(text) ? Number(text) : 0
  if (seconds < 1 || seconds > PROFILE_MAX_SECONDS) {
    return { status: 400, error: `seconds=${text}: expected 1 to ${PROFILE_MAX_SECONDS}` }
  }
  const { expectedPauseMs, isProfiling, recordProfiles } = await import('../process/profiler.ts')
  const refusal = isProfiling()
    ? 'another profile is being recorded'
    : pauseRefusal(config, view.quorum()?.role, expectedPauseMs())
  if (refusal !== undefined) return { status: 409, error: refusal }
  return { status: 200, ...(await recordProfiles(seconds)), error: null }
}

/** Refuses a pause that would take more than half of the time for which the others wait. */
export function pauseRefusal(
  { quorum, tickTimeMs }: Config,
  role: Role | undefined,
  pauseMs: number,
): string | undefined {
  if (quorum === undefined || role === 'looking') return undefined
  const syncMs = quorum.syncLimitTicks * tickTimeMs
  const ownMs = role === 'leading' ? leaderTimeoutMs(tickTimeMs, quorum.leader.timeoutMs) : 0
  if (pauseMs <= Math.min(syncMs, ownMs || syncMs) / 2) return undefined
  const advice = role === 'leading' ? '. Run `zk hand-over` first' : ''
  return `with its heap size and CPU, profiling could pause this member for ${Math.round(pauseMs)} ms, which might cost it its role${advice}`
}
