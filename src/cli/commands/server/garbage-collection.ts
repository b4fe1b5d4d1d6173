// This module adjusts V8's garbage collector for a process that runs only a server. A program that
// embeds the server keeps Node's defaults.
import { getHeapStatistics } from 'node:v8'
import type { Timer } from '../../../platform/time/clock.js'
import type { HostDeps } from '../../command.js'

/**
 * Makes V8 collect the young generation on the main thread only, which takes about a millisecond.
 * By default, Node spreads that work over threads and waits for all of them. On a busy machine,
 * waiting for those threads takes many times longer and delays every request.
 */
export function disableParallelScavenge({ setV8Flag }: HostDeps): void {
  for (const name of ['parallel-scavenge', 'concurrent-array-buffer-sweeping']) {
    setV8Flag?.({ flag: `--no-${name}`, defaultFlag: `--${name}` })
  }
}

/**
 * How much a small heap may grow between two full collections. V8 counts new buffers as growth of
 * the heap, and values are stored in buffers. With V8's own limit, which is proportional to the
 * heap, a server with few but large values runs a full collection after every 20 MB of requests,
 * instead of freeing their buffers in the much cheaper collections of the young generation.
 */
const headroomBytes = 96 * 1024 * 1024

/** The percentage is capped, because it also applies if the heap grows before the next update. */
const growthPercentMax = 700

const adjustmentIntervalMs = 1_000

/** Returns the value for V8's --heap-growing-percent. With 0, V8 chooses the growth itself. */
export function heapGrowthPercent(heapBytes: number): number {
  if (heapBytes >= headroomBytes) return 0
  return Math.min(growthPercentMax, Math.round((100 * headroomBytes) / heapBytes))
}

/** Lets a small heap grow by about `headroomBytes`, until the returned timer is canceled. */
export function maintainHeapHeadroom({
  clock,
  setV8Flag,
}: Pick<HostDeps, 'clock' | 'setV8Flag'>): Timer {
  const flagFor = (percent: number) => `--heap-growing-percent=${percent}`
  const setPercent = (percent: number) =>
    setV8Flag?.({ flag: flagFor(percent), defaultFlag: flagFor(0) })
  const adjust = () => setPercent(heapGrowthPercent(getHeapStatistics().used_heap_size))
  adjust()
  const timer = clock.every(adjustmentIntervalMs, adjust)
  return {
    cancel() {
      timer.cancel()
      setPercent(0)
    },
  }
}
