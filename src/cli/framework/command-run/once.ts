// This module makes a value lazy.

/** Returns a function that calls `compute` on first use and caches the result. */
export function once<T>(compute: () => T): () => T {
  let cached: { value: T } | undefined
  return () => {
    cached ??= { value: compute() }
    return cached.value
  }
}
