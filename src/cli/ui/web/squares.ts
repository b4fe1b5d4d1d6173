// squares.ts: a rectangle divided among things in proportion to their sizes, each part as close to
// a square as its neighbours allow. Things come from the largest to the smallest. They are laid in
// strips along the shorter side of what is free; a strip takes the next thing as long as that makes
// its worst part squarer.
//
//     ┌───────┬───┐
//     │       │ b │
//     │   a   ├─┬─┤
//     │       │c│d│
//     └───────┴─┴─┘

export interface Rectangle {
  readonly x: number
  readonly y: number
  readonly width: number
  readonly height: number
}

export function squares<T>(
  things: readonly T[],
  sizeOf: (thing: T) => number,
  { width, height }: Pick<Rectangle, 'width' | 'height'>,
): (readonly [thing: T, place: Rectangle])[] {
  const total = things.reduce((sum, thing) => sum + sizeOf(thing), 0)
  if (total <= 0 || width < 2 || height < 2) return []
  const area = (thing: T): number => (sizeOf(thing) * width * height) / total
  const placed: (readonly [T, Rectangle])[] = []
  let free = { x: 0, y: 0, width, height }
  for (let from = 0; from < things.length && free.width >= 1 && free.height >= 1; ) {
    const side = Math.min(free.width, free.height)
    const strip: { thing: T; area: number }[] = []
    let sum = 0
    let worst = Number.POSITIVE_INFINITY
    for (const thing of things.slice(from)) {
      const next = area(thing)
      const ratio = worstRatio([...strip.map((one) => one.area), next], sum + next, side)
      if (next <= 0 || ratio > worst) break
      strip.push({ thing, area: next })
      sum += next
      worst = ratio
    }
    if (strip.length === 0) break
    from += strip.length
    const depth = sum / side
    let along = 0
    for (const { thing, area: own } of strip) {
      const length = own / depth
      const isAcross = free.width < free.height
      const place = isAcross
        ? { x: free.x + along, y: free.y, width: length, height: depth }
        : { x: free.x, y: free.y + along, width: depth, height: length }
      placed.push([thing, place])
      along += length
    }
    free =
      free.width < free.height
        ? { ...free, y: free.y + depth, height: free.height - depth }
        : { ...free, x: free.x + depth, width: free.width - depth }
  }
  return placed
}

/** How far the longest part of a strip is from a square; 1: all are squares. */
function worstRatio(areas: readonly number[], sum: number, side: number): number {
  const depth = sum / side
  return Math.max(...areas.map((area) => Math.max(depth ** 2 / area, area / depth ** 2)))
}
