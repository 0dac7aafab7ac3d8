/** Records CPU and heap profiles of the main thread, through a session that opens no port. */
import type { HeapProfiler, Runtime } from 'node:inspector'
import { Session } from 'node:inspector/promises'
import { cpus, loadavg } from 'node:os'
import { setTimeout as pause } from 'node:timers/promises'
import { getHeapStatistics } from 'node:v8'
import { CpuLimit } from '../../../lib/base/io/control-groups.ts'
import { sourcePositions } from '../../../lib/base/io/source-lines.ts'

const SAMPLE_MICROSECONDS = 4000
const SAMPLE_BYTES: number = 64 << 10
/**
 * V8 walks the whole heap when a CPU profile begins, and collects all garbage when a heap profile
 * ends. The longer of these pauses took 130 ms of CPU time with a heap of 20 MB, and 400 ms with
 * 230 MB. The estimate is somewhat higher.
 */
const PAUSE_LEAST_MS = 150
const PAUSE_MS_PER_BYTE: number = 1.5 / 1e6

let isRecording = false

/** Estimates for how long profiling would pause this process, with the CPU that it can get. */
export function expectedPauseMs(): number {
  const cpuMs = PAUSE_LEAST_MS + getHeapStatistics().used_heap_size * PAUSE_MS_PER_BYTE
  const [load = 0] = loadavg()
  return cpuMs * Math.max(1, 1 / new CpuLimit().cores(), load / (cpus().length || 1))
}

export function isProfiling(): boolean {
  return isRecording
}

/** Records profiles in the formats of Chrome's `.cpuprofile` and `.heapprofile` files. */
export async function recordProfiles(
  seconds: number,
): Promise<{ readonly cpu_profile: object; readonly heap_profile: object }> {
  const session = new Session()
  session.connect()
  isRecording = true
  try {
    await session.post('Profiler.enable')
    await session.post('Profiler.setSamplingInterval', { interval: SAMPLE_MICROSECONDS })
    await session.post('HeapProfiler.startSampling', { samplingInterval: SAMPLE_BYTES })
    await session.post('Profiler.start')
    await pause(seconds * 1000)
    const { profile: cpu } = await session.post('Profiler.stop')
    // Let the member answer its peers between the steps that each take a while.
    await pause(100)
    const { profile: heap } = await session.post('HeapProfiler.stopSampling')
    await pause(100)
    // The ticks by line would still refer to the bundle.
    for (const node of cpu.nodes) delete node.positionTicks
    useSourceLines([...cpu.nodes.map(node => node.callFrame), ...framesOf(heap.head)])
    return { cpu_profile: cpu, heap_profile: heap }
  } finally {
    isRecording = false
    session.disconnect()
  }
}

function framesOf(node: HeapProfiler.SamplingHeapProfileNode): Runtime.CallFrame[] {
  return [node.callFrame, ...node.children.flatMap(framesOf)]
}

function useSourceLines(frames: readonly Runtime.CallFrame[]): void {
  const positions = frames.map(({ url, lineNumber: line, columnNumber: column }) => {
    return { url, line, column }
  })
  const found = sourcePositions(positions)
  for (const [i, frame] of frames.entries()) {
    const { url, line, column } = found.get(positions[i]!) ?? positions[i]!
    Object.assign(frame, { url, lineNumber: line, columnNumber: column })
  }
}
