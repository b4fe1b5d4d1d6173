// This module decides what the UIs offer to copy. A clipboard holds text, so bytes that are not
// text are not offered. It is pure and uses no Node APIs, because the web UI also runs it in the
// browser.
import type { ValueDetails } from '../protocol.js'

/** Returns the exact value, or undefined if `stored` is a dump, is truncated or is withheld. */
export const valueToCopy = ({ isText, stored }: ValueDetails): string | undefined =>
  isText ? stored : undefined
