// This module computes a squarified treemap: it divides a rectangle among items in proportion to
// their sizes, keeping each tile as close to a square as possible. Items must be sorted from
// largest to smallest. They are laid out in strips along the shorter side of the free area, and a
// strip takes the next item as long as that improves its worst aspect ratio.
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

export function layOutTreemap<T>(
  items: readonly T[],
  sizeOf: (item: T) => number,
  { width, height }: Pick<Rectangle, 'width' | 'height'>,
): (readonly [item: T, bounds: Rectangle])[] {
  const total = items.reduce((areaSum, item) => areaSum + sizeOf(item), 0)
  if (total <= 0 || width < 2 || height < 2) return []
  const area = (item: T): number => (sizeOf(item) * width * height) / total
  const tiles: (readonly [T, Rectangle])[] = []
  let free = { x: 0, y: 0, width, height }
  for (let nextIndex = 0; nextIndex < items.length && free.width >= 1 && free.height >= 1; ) {
    const side = Math.min(free.width, free.height)
    const strip: { item: T; area: number }[] = []
    let areaSum = 0
    let worst = Number.POSITIVE_INFINITY
    for (const item of items.slice(nextIndex)) {
      const itemArea = area(item)
      const ratio = worstRatio(
        [...strip.map((entry) => entry.area), itemArea],
        areaSum + itemArea,
        side,
      )
      if (itemArea <= 0 || ratio > worst) break
      strip.push({ item, area: itemArea })
      areaSum += itemArea
      worst = ratio
    }
    if (strip.length === 0) break
    nextIndex += strip.length
    const thickness = areaSum / side
    let offset = 0
    for (const { item, area: tileArea } of strip) {
      const length = tileArea / thickness
      const isHorizontal = free.width < free.height
      const rectangle = isHorizontal
        ? { x: free.x + offset, y: free.y, width: length, height: thickness }
        : { x: free.x, y: free.y + offset, width: thickness, height: length }
      tiles.push([item, rectangle])
      offset += length
    }
    free =
      free.width < free.height
        ? { ...free, y: free.y + thickness, height: free.height - thickness }
        : { ...free, x: free.x + thickness, width: free.width - thickness }
  }
  return tiles
}

/** Returns the worst aspect ratio of the tiles in a strip. It is 1 if all of them are squares. */
function worstRatio(areas: readonly number[], areaSum: number, side: number): number {
  const thickness = areaSum / side
  return Math.max(...areas.map((area) => Math.max(thickness ** 2 / area, area / thickness ** 2)))
}
