// This module limits the garbage that a fast reader leaves in the single executable. bun lets it
// grow in proportion to the live memory, so a large buffer would otherwise cost twice its size.

/** A collection takes some milliseconds, which is little beside reading this much. */
const bytesPerCollection = 8 * 1024 * 1024

/** The type is declared here, because only the executable has this global. */
const { Bun } = globalThis as { Bun?: { gc(isSynchronous: boolean): void } }

/** Returns a function that is called with the size of each short-lived buffer. */
export function createGarbageLimiter(collect = () => Bun?.gc(true)): (sizeBytes: number) => void {
  let garbageBytes = 0
  return (sizeBytes) => {
    garbageBytes += sizeBytes
    if (garbageBytes < bytesPerCollection) return
    garbageBytes = 0
    collect()
  }
}
