// scrolling.ts: where somebody is in a list that is taller than an element can be: Chromium ends at
// 33 million pixels, Firefox at 17, and both sooner when the page is enlarged. The element is lower
// then. Near both ends a pixel of it is a pixel of the list, and what is between is pressed:
//
//     list       0 ─── end ─────────────────────────────── height - end ─── height
//     element    0 ─── end ─────── heightMax - end ─── heightMax
import { useLayoutEffect, useState } from 'preact/hooks'

const heightMax = 8_000_000
const end = heightMax / 4

/** The scroll bar moves farther with half a pixel; a wheel not even in a slow frame. */
const leapMin = 2000

/** A place in something of one height, in something of another. */
function placed(at: number, { from, to }: { from: number; to: number }): number {
  if (at <= end || from === to) return at
  if (from - at <= end) return to - (from - at)
  return end + ((at - end) * (to - 2 * end)) / (from - 2 * end)
}

interface Scrolling {
  /** The first pixel of the list that is in sight. */
  readonly top: number
  /** Of the element. */
  readonly height: number
  /** What is at a pixel of the list stands so much higher in the element. */
  readonly shift: number
  /** The element was scrolled. */
  follow(): void
  scrollTo(top: number): void
}

/** `height` is that of the list; `first`: where it begins, until the element is there. */
export function useScrolling(
  box: { readonly current: HTMLElement | null },
  { height, first }: { height: number; first(): number },
): Scrolling {
  const [place, setPlace] = useState(() => ({ top: first(), shift: 0 }))
  const own = Math.min(height, heightMax)
  const { top, shift } = place
  const set = (next: number, { scrollTop }: HTMLElement): void => {
    if (next !== top || next - scrollTop !== shift) setPlace({ top: next, shift: next - scrollTop })
  }
  const scrollTo = (wanted: number): void => {
    const element = box.current
    if (element === null) return
    const most = height - own + element.scrollHeight - element.clientHeight
    const next = Math.max(0, Math.min(most, wanted))
    element.scrollTop = placed(next, { from: height, to: own })
    set(next, element)
  }
  const follow = (): void => {
    const element = box.current
    if (element === null) return
    const { scrollTop, scrollHeight, clientHeight } = element
    const next = scrollTop + shift
    const bar = placed(next, { from: height, to: own })
    const room = Math.min(bar, scrollHeight - clientHeight - bar)
    // Wheel and fingers go from row to row, wherever that is. The bar falls behind by it, and is
    // put right before it comes to an end too early.
    if (Math.abs(next - top) > leapMin) set(placed(scrollTop, { from: own, to: height }), element)
    else if (Math.abs(bar - scrollTop) > Math.max(0, room / 2)) scrollTo(next)
    else set(next, element)
  }
  useLayoutEffect(() => {
    if (height > own || shift !== 0) scrollTo(top)
  }, [height])
  return { top, shift, height: own, follow, scrollTo }
}
