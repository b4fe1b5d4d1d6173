// This module adds, replaces and removes a child of a JSON object or array. It changes only the
// text of that child and of its separator, so the layout and the spelling of the rest stay.

import { type ChildSpan, skipSpace } from './json-syntax.js'

/** An object or an array in valid JSON. */
export interface Container {
  /** The whole document. */
  readonly text: string
  /** The container as a child of its parent. The root has no name, as an item has none. */
  readonly span: ChildSpan
  readonly children: readonly ChildSpan[]
}

const splice = (text: string, start: number, end: number, inserted = ''): string =>
  text.slice(0, start) + inserted + text.slice(end)

export const replaceChild = ({ text }: Container, { start, end }: ChildSpan, json: string) =>
  splice(text, start, end, json)

/** Removes a child and the shorter of its two separators, because the longer may end a line. */
export function removeChild({ text, span, children }: Container, child: ChildSpan): string {
  const index = children.indexOf(child)
  const [previous, next] = [children[index - 1], children[index + 1]]
  const gapBefore = previous ? child.nameStart - previous.end : Infinity
  if (next && next.nameStart - child.end <= gapBefore)
    return splice(text, child.nameStart, next.nameStart)
  return splice(text, previous?.end ?? span.start + 1, child.end)
}

/** Appends a member, or without `name` an item, in the layout of the last child. */
export function appendChild(
  { text, span, children }: Container,
  { name, json }: { name?: string; json: string },
): string {
  const [previous, last] = [children.at(-2), children.at(-1)]
  const colonOf = ({ nameEnd, start }: ChildSpan): string => text.slice(nameEnd, start)
  const colon = (last && colonOf(last)) || colonOf(span) || ':'
  const child = name === undefined ? json : JSON.stringify(name) + colon + json
  const inside = span.start + 1
  const padding = text.slice(inside, skipSpace(text, inside))
  if (last === undefined)
    return splice(text, inside, inside, padding + (padding.includes('\n') ? '  ' : '') + child)
  // A single child shows no comma. A writer that puts a space after colons also does so there.
  const comma = previous
    ? text.slice(previous.end, last.nameStart)
    : `,${padding || (colon.endsWith(' ') ? ' ' : '')}`
  return splice(text, last.end, last.end, comma + child)
}
