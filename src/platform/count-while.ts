// This module searches a sorted array.

/** Counts by bisection the leading items for which `holds` is true. It is false for all others. */
export function countWhile<T>(items: readonly T[], holds: (item: T) => boolean): number {
  let low = 0
  let high = items.length
  while (low < high) {
    const middle = (low + high) >>> 1
    // `middle` is less than the length, so the item exists.
    if (holds(items[middle] as T)) low = middle + 1
    else high = middle
  }
  return low
}
