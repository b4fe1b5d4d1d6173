// This module measures how much of V8's old generation is in use, without its garbage. That is
// known only just after a full garbage collection, which the finalization of an unreferenced object
// shows.
import { getHeapSpaceStatistics } from 'node:v8'
import { systemClock, type Timer } from '../time/clock.js'

/**
 * How long a measurement is valid. An idle process collects no garbage, so it would otherwise never
 * notice that memory was released. A busy process with a full heap collects far more often.
 */
const validMs = 5_000

let registry: FinalizationRegistry<undefined> | undefined
let lastSampleBytes = 0
let liveBytes = 0
let expiry: Timer | undefined

/**
 * Starts measuring, once for each process. Returns a function that returns the live bytes, or 0 if
 * there is no recent measurement. The single executable does not run on V8, and has none.
 */
export function watchLiveHeap(): () => number {
  if (registry === undefined && process.versions.bun === undefined) {
    registry = new FinalizationRegistry(onFullCollection)
    registry.register({}, undefined)
  }
  return () => liveBytes
}

function onFullCollection(): void {
  const sampleBytes = getHeapSpaceStatistics()
    .filter(({ space_name }) => !space_name.startsWith('new_'))
    .reduce((sum, { space_used_size }) => sum + space_used_size, 0)
  // One sample can include objects that became garbage while the collection was running.
  liveBytes = Math.min(sampleBytes, lastSampleBytes)
  lastSampleBytes = sampleBytes
  expiry?.cancel()
  expiry = systemClock.after(validMs, () => {
    liveBytes = 0
  })
  registry?.register({}, undefined)
}
