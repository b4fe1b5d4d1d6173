// code.tsx: lines of JSON and YAML with their names and numbers coloured, and what differs within a
// line of a comparison.
import type { JSX } from 'preact'
import type { Compared } from '../model/compared-lines.js'

/** A name before a colon; a number, or one of the three words. Everything else is text. */
const field = /^(\s*(?:- )*)("(?:[^"\\]|\\.)*"|[\w./-]+)(?=:(?:\s|$))/
const literal = /(?<=[:[,]\s*)(-?\d[\d.eE+-]*|true|false|null)(?=,?$)/
const token = new RegExp(`${field.source}|${literal.source}`, 'g')

export function codeLine(line: string): (JSX.Element | string)[] {
  const shown: (JSX.Element | string)[] = []
  let end = 0
  for (const found of line.matchAll(token)) {
    const [all, indent = '', name, value] = found
    const from = found.index + indent.length
    if (from > end) shown.push(line.slice(end, from))
    shown.push(
      <span class={name === undefined ? 'literal' : 'field'} key={from}>
        {name ?? value}
      </span>,
    )
    end = found.index + all.length
  }
  shown.push(line.slice(end))
  return shown
}

/** With what its partner does not have marked. */
export function comparedLine(
  { text, part }: Pick<Compared, 'text' | 'part'>,
  shown: (text: string) => string,
): JSX.Element | string {
  if (part === undefined) return shown(text) || ' '
  const [from, to] = part
  return (
    <>
      {shown(text.slice(0, from))}
      <em>{shown(text.slice(from, to))}</em>
      {shown(text.slice(to))}
    </>
  )
}
