// code.tsx: lines of JSON and YAML with their names and numbers coloured, and what differs within a
// line of a comparison.
import type { JSX } from 'preact'
import type { DiffLine } from '../model/diff-lines.js'

/** A name before a colon; a number, or one of the three words. Everything else is text. */
const fieldPattern = /^(\s*(?:- )*)("(?:[^"\\]|\\.)*"|[\w./-]+)(?=:(?:\s|$))/
const literalPattern = /(?<=[:[,]\s*)(-?\d[\d.eE+-]*|true|false|null)(?=,?$)/
const tokenPattern = new RegExp(`${fieldPattern.source}|${literalPattern.source}`, 'g')

export function highlightSyntax(line: string): (JSX.Element | string)[] {
  const nodes: (JSX.Element | string)[] = []
  let end = 0
  for (const match of line.matchAll(tokenPattern)) {
    const [matchedText, indent = '', name, value] = match
    const from = match.index + indent.length
    if (from > end) nodes.push(line.slice(end, from))
    nodes.push(
      <span class={name === undefined ? 'literal' : 'field'} key={from}>
        {name ?? value}
      </span>,
    )
    end = match.index + matchedText.length
  }
  nodes.push(line.slice(end))
  return nodes
}

/** With what its partner does not have marked. */
export function highlightChange(
  { text, changedRange }: Pick<DiffLine, 'text' | 'changedRange'>,
  format: (text: string) => string,
): JSX.Element | string {
  if (changedRange === undefined) return format(text) || ' '
  const [from, to] = changedRange
  return (
    <>
      {format(text.slice(0, from))}
      <em>{format(text.slice(from, to))}</em>
      {format(text.slice(to))}
    </>
  )
}
