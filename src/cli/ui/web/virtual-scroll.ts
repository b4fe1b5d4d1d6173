// scrolling.ts: where somebody is in a list that is taller than an element can be: Chromium ends at
// 33 million pixels, Firefox at 17, and both sooner when the page is enlarged. The element is lower
// then. Near both ends a pixel of it is a pixel of the list, and what is between is pressed:
//
//     list       0 ─── end ─────────────────────────────── height - end ─── height
//     element    0 ─── end ─────── heightMax - end ─── heightMax
import { useLayoutEffect, useState } from 'preact/hooks'

const maxHeight = 8_000_000
const edgeHeight = maxHeight / 4

/** The scroll bar moves farther with half a pixel; a wheel not even in a slow frame. */
const minJumpPixels = 2000

/** A place in something of one height, in something of another. */
function mapOffset(offset: number, { from, to }: { from: number; to: number }): number {
  if (offset <= edgeHeight || from === to) return offset
  if (from - offset <= edgeHeight) return to - (from - offset)
  return edgeHeight + ((offset - edgeHeight) * (to - 2 * edgeHeight)) / (from - 2 * edgeHeight)
}

interface VirtualScroll {
  /** The first pixel of the list that is in sight. */
  readonly top: number
  /** Of the element. */
  readonly height: number
  /** What is at a pixel of the list stands so much higher in the element. */
  readonly shift: number
  /** The element was scrolled. */
  onScroll(): void
  scrollTo(top: number): void
}

/** `height` is that of the list; `first`: where it begins, until the element is there. */
export function useVirtualScroll(
  container: { readonly current: HTMLElement | null },
  { height, initialTop }: { height: number; initialTop(): number },
): VirtualScroll {
  const [position, setPosition] = useState(() => ({ top: initialTop(), shift: 0 }))
  const elementHeight = Math.min(height, maxHeight)
  const { top, shift } = position
  const updatePosition = (nextTop: number, { scrollTop }: HTMLElement): void => {
    if (nextTop !== top || nextTop - scrollTop !== shift)
      setPosition({ top: nextTop, shift: nextTop - scrollTop })
  }
  const scrollTo = (targetTop: number): void => {
    const element = container.current
    if (element === null) return
    const maxTop = height - elementHeight + element.scrollHeight - element.clientHeight
    const nextTop = Math.max(0, Math.min(maxTop, targetTop))
    element.scrollTop = mapOffset(nextTop, { from: height, to: elementHeight })
    updatePosition(nextTop, element)
  }
  const onScroll = (): void => {
    const element = container.current
    if (element === null) return
    const { scrollTop, scrollHeight, clientHeight } = element
    const nextTop = scrollTop + shift
    const expectedScrollTop = mapOffset(nextTop, { from: height, to: elementHeight })
    const distanceToEnd = Math.min(
      expectedScrollTop,
      scrollHeight - clientHeight - expectedScrollTop,
    )
    // Wheel and fingers go from row to row, wherever that is. The bar falls behind by it, and is
    // put right before it comes to an end too early.
    if (Math.abs(nextTop - top) > minJumpPixels)
      updatePosition(mapOffset(scrollTop, { from: elementHeight, to: height }), element)
    else if (Math.abs(expectedScrollTop - scrollTop) > Math.max(0, distanceToEnd / 2))
      scrollTo(nextTop)
    else updatePosition(nextTop, element)
  }
  useLayoutEffect(() => {
    if (height > elementHeight || shift !== 0) scrollTo(top)
  }, [height])
  return { top, shift, height: elementHeight, onScroll, scrollTo }
}
