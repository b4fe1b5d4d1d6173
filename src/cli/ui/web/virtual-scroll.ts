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
 * A larger scroll step than this comes from the scroll bar. Dragging it half a pixel moves farther,
 * and a wheel does not move this far even in a slow frame.
 */
const minJumpPixels = 2000

/**
 * Maps an offset in something of height `from` to the corresponding offset in something of height
 * `to`.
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
    // A jump follows the scroll bar. Wheel and touch scrolling move the list pixel for pixel, so
    // the bar drifts; it is corrected before it would reach an end too early.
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
