// This module limits the garbage that a fast reader leaves in the single executable. bun lets it
// grow in proportion to the live memory, so a large buffer would otherwise cost twice its size.

/** A collection takes some milliseconds, which is little beside reading this much. */
const bytesPerCollection = 8 * 1024 * 1024

/** A collection takes time in proportion to the live memory, so a large heap gets fewer. */
const maxGarbageFraction = 0.25

/** The type is declared here, because only the executable has this global. */
const { Bun } = globalThis as { Bun?: { gc(isSynchronous: boolean): number } }

/**
 * Returns a function that is called with the size of each short-lived buffer. `collect` returns
 * the size of the live memory.
 */
export function createGarbageLimiter(collect = () => Bun?.gc(true)): (sizeBytes: number) => void {
  let garbageBytes = 0
  let liveBytes = 0
  return (sizeBytes) => {
    garbageBytes += sizeBytes
    if (garbageBytes < Math.max(bytesPerCollection, liveBytes * maxGarbageFraction)) return
    garbageBytes = 0
    liveBytes = collect() ?? 0
  }
}
