// This module scrolls a list that is taller than a DOM element can be. Chromium's limit is 33
// million pixels and Firefox's is 17 million, and both are lower when the page is zoomed in. The
// element is therefore shorter than the list. Near both ends their pixels map one to one, and the
// middle is compressed:
//
//     list       0 ─── edgeHeight ────────────────────── height - edgeHeight ─── height
//     element    0 ─── edgeHeight ─── maxHeight - edgeHeight ─── maxHeight
import { useLayoutEffect, useState } from 'preact/hooks'

const maxHeight = 8_000_000
const edgeHeight = maxHeight / 4

/**
 * A scroll step larger than this is treated as a jump made with the scroll bar. In a compressed
 * list, dragging the bar by half a pixel already exceeds this limit, whereas a mouse wheel stays
 * below the limit even in a slow frame.
 */
const minJumpPixels = 2000

/**
 * Maps an offset from the list to the element, or the other way around. `from` is the total height
 * of the one in which `offset` is measured, and `to` is the total height of the one that it is
 * mapped to.
 */
function mapOffset(offset: number, { from, to }: { from: number; to: number }): number {
  if (offset <= edgeHeight || from === to) return offset
  if (from - offset <= edgeHeight) return to - (from - offset)
  return edgeHeight + ((offset - edgeHeight) * (to - 2 * edgeHeight)) / (from - 2 * edgeHeight)
}

interface VirtualScroll {
  /** The offset in the list of the first visible pixel. */
  readonly top: number
  /** The height of the element. */
  readonly height: number
  /** The amount to subtract from an offset in the list to get the offset in the element. */
  readonly shift: number
  /** Handles a scroll event of the element. */
  onScroll(): void
  scrollTo(top: number): void
}

/**
 * Tracks the scroll position of a list that is `height` pixels tall. `initialTop` returns the
 * offset to use until the element is mounted.
 */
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
    // After a jump, the list's position is derived from the scroll bar. Wheel and touch scrolling
    // instead move the list pixel for pixel, so the bar drifts away from the position that
    // `mapOffset` gives it. When the drift grows large, the bar is moved back, so that it does not
    // reach an end before the list does.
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
