// This module recognizes a mistyped field or list item that YAML accepts as unquoted text. Below,
// `db` is the text `port:5432`, and `hosts` has the one item `a - b`:
//
//     db:
//       port:5432
//     hosts:
//       - a
//        - b
import { missingSpaceMessage } from './yaml-errors.js'

/**
 * Matches a name and what follows it. The name needs a letter, unlike the time `12:30`. `::` occurs
 * in IPv6 addresses, and a final `=` in base64.
 */
const fieldPattern = /^(?=[\d_./-]*\p{L})[\p{L}\d_./-]+[ \t]*(:[^:]|=[ \t]*[^=\s])/u

/** Matches the start of a URL, a Windows path or a long flag. */
const ordinaryTextPattern = /^([a-z][\w+.-]*:\/\/|(jdbc|urn|arn):[\w-]+:|mailto:\S+@|[a-z]:\\|--)/i

/** An IP address after the hyphen is not a number. */
const negativeNumberPattern = /^-(\.inf|\.?\d(?!\d*\.\d+\.\d))/i

/** Returns the likely mistake in a line of a plain scalar that also starts a line of the file. */
export function describeTypo(line: string): string | undefined {
  if (ordinaryTextPattern.test(line) || negativeNumberPattern.test(line)) return undefined
  const cause = findCause(line)
  return (
    cause && `${cause}, so YAML reads the line as text; correct it, or quote it if that is intended`
  )
}

function findCause(line: string): string | undefined {
  if (/^-([ \t]|$)/.test(line)) return 'the list item is indented too far'
  if (line.startsWith('-')) return 'a space is missing after the hyphen'
  const [, operator] = fieldPattern.exec(line) ?? []
  if (operator === undefined) return undefined
  if (operator.startsWith('=')) return 'the name is followed by = instead of a colon and a space'
  return /\s/.test(operator)
    ? 'a no-break or other special space follows the colon'
    : missingSpaceMessage
}
