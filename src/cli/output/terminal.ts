// This module loads the functions that fit text to a width lazily, so that output to a pipe does
// not pay for loading them.
import type * as layout from './terminal-layout.js'

/** The width of a terminal in columns, and the functions that fit text to it. */
export type Terminal = typeof layout & {
  readonly width: number
  /**
   * Whether a person sees both the table and its hint. Otherwise a script may read either, as with
   * --width in a pipe, and relies on a fixed layout and wording.
   */
  readonly isOnScreen: boolean
}

/**
 * Loads the functions that fit text to a terminal of `width` columns. Returns undefined, without
 * loading them, if `width` is undefined.
 */
export async function loadTerminal(
  width: number | undefined,
  { isOnScreen = false }: { isOnScreen?: boolean } = {},
): Promise<Terminal | undefined> {
  if (width === undefined) return undefined
  return { width, isOnScreen, ...(await import('./terminal-layout.js')) }
}
