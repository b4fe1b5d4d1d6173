// This module highlights single lines in the web UI: the field names and literals in JSON and YAML,
// and the changed part of a line in a diff.
import type { JSX } from 'preact'
import type { DiffLine } from '../model/history/diff-lines.js'

/**
 * Matches a field name before a colon, together with the indentation and YAML list dashes that
 * precede it.
 */
const fieldPattern = /^(\s*(?:- )*)("(?:[^"\\]|\\.)*"|[\w./-]+)(?=:(?:\s|$))/
/** Matches a number, `true`, `false` or `null` at the end of a line. */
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

/** Renders a diff line, emphasizing the part that differs from its paired line. */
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
