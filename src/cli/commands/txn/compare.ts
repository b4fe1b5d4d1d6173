// This module parses one comparison of `tsctl txn`:
//
//   TARGET("KEY") OP "VALUE"          val("a b") = "1"      mod(`k`) > "7"
//
// The targets are ver, version, c, create, m, mod, val, value and lease. The operators are =, !=, >
// and <. The key and the value are Go string literals, even if the value is a number. A lease ID is
// hexadecimal, as everywhere on the command line. As in etcdctl, text after the value is not read.

import type { Compare, DeepPartial } from '../../../protocol/etcd/gen/rpc.js'
import {
  Compare_CompareResult as Result,
  Compare_CompareTarget as Target,
} from '../../../protocol/etcd/gen/rpc_kv.js'
import {
  argToBytes,
  CommandError,
  describeHexParseError,
  goQuote,
  parseHex,
} from '../../command.js'
import { parseDecimalInt64, ValueError } from '../../command-line/arguments/flag-values.js'
import { describeIdForm } from '../../command-line/arguments/id-form.js'
import { SyntaxProblem, unquoteGoString } from '../../command-line/arguments/input-lines.js'

/**
 * Parses one comparison.
 * @throws CommandError with exit code 3 and etcdctl's message
 */
export function parseCompare(line: string): DeepPartial<Compare> {
  const parenIndex = line.indexOf('(')
  if (parenIndex < 0) throw malformedError(line, adviseOnInputLine(line))
  const target = line.slice(0, parenIndex)
  const { key, operator, value } = scanComparison(line.slice(parenIndex + 1))
  if (key === undefined || operator === undefined || value === undefined) {
    const parsedForm = `${target}(${goQuote(key ?? '')}) ${operator ?? ''} "${value ?? ''}"`
    throw malformedError(`${line}; got ${parsedForm}`, adviseOnInputLine(line))
  }
  const parseValue = parsersByTarget.get(target)
  if (parseValue === undefined) throw malformedError(`${line} (unknown target ${target})`)
  const targetFields = parseTargetValue(line, value, parseValue)
  const result = resultsByOperator.get(operator)
  if (result === undefined)
    throw malformedError(`${line} (unknown operator ${operator})`, adviseOnForm(line))
  return { key: argToBytes(key), result, ...targetFields }
}

/** Like `parseCompare`, for --if. etcdctl lacks that flag, so the error can show the right form. */
export function parseCompareFlag(line: string): DeepPartial<Compare> {
  const { value } = scanComparison(line.slice(line.indexOf('(') + 1))
  if (line.includes('(') && value !== undefined) return parseCompare(line)
  throw malformedError(`${line}; ${adviseOnForm(line)}`)
}

/** Returns the remedy for a comparison whose key, operator or value cannot be read. */
function adviseOnForm(line: string): string {
  const example = 'as in version("/key") > "0"'
  const { operator } = scanComparison(line.slice(line.indexOf('(') + 1))
  if (operator !== undefined && !resultsByOperator.has(operator)) {
    const operators = [...resultsByOperator.keys()].join(' ')
    return `use one of the operators ${operators} between spaces, ${example}`
  }
  const [, start, bareValue] = /^(.*["`]\)\s+\S+\s+)([^"`]+)$/s.exec(line.trim()) ?? []
  return operator !== undefined && bareValue !== undefined
    ? `quote the value: ${start}${goQuote(bareValue.replace(/^'(.*)'$/s, '$1'))}`
    : `use double quotes and spaces ${example}`
}

/** Like `adviseOnForm`, for standard input, where the line may belong to the next section. */
const adviseOnInputLine = (line: string): string =>
  /^(put|get|del)\s/.test(line)
    ? 'the comparisons come first and end with an empty line; if there are none, begin with it'
    : adviseOnForm(line)

const malformedError = (detail: string, hint?: string): CommandError =>
  new CommandError(`malformed comparison: ${detail}`, { code: 'invalidInput', hint })

const resultsByOperator: ReadonlyMap<string, Compare['result']> = new Map([
  ['=', Result.EQUAL],
  ['>', Result.GREATER],
  ['<', Result.LESS],
  ['!=', Result.NOT_EQUAL],
])

/** Parses the value of a comparison into its `target` and the matching value field. */
type TargetParser = (value: string) => DeepPartial<Compare>

const parseVersion: TargetParser = (value) => ({
  target: Target.VERSION,
  version: String(parseDecimalInt64(value)),
})
const parseCreateRevision: TargetParser = (value) => ({
  target: Target.CREATE,
  create_revision: String(parseDecimalInt64(value)),
})
const parseModRevision: TargetParser = (value) => ({
  target: Target.MOD,
  mod_revision: String(parseDecimalInt64(value)),
})
const parseValueBytes: TargetParser = (value) => ({
  target: Target.VALUE,
  value: argToBytes(value),
})
const parseLease: TargetParser = (value) => {
  const problem = describeHexParseError(value, 'signed')
  if (problem !== undefined) throw new ValueError(problem)
  return { target: Target.LEASE, lease: String(parseHex(value)) }
}

const parsersByTarget: ReadonlyMap<string, TargetParser> = new Map([
  ['ver', parseVersion],
  ['version', parseVersion],
  ['c', parseCreateRevision],
  ['create', parseCreateRevision],
  ['m', parseModRevision],
  ['mod', parseModRevision],
  ['val', parseValueBytes],
  ['value', parseValueBytes],
  ['lease', parseLease],
])

function parseTargetValue(
  line: string,
  value: string,
  parseValue: TargetParser,
): DeepPartial<Compare> {
  try {
    return parseValue(value)
  } catch (error) {
    if (!(error instanceof ValueError)) throw error
    const problem = `invalid txn compare request: ${line}`
    const hint = parseValue === parseLease ? describeIdForm(value, 'lease') : undefined
    throw new CommandError(problem, { code: 'invalidInput', cause: error, hint })
  }
}

/**
 * A regular expression character class for Go's whitespace, which differs slightly from that of
 * `trim()`.
 */
export const goWhitespaceClass =
  '[\\t\\n\\v\\f\\r \\u0085\\u00a0\\u1680\\u2000-\\u200a\\u2028\\u2029\\u202f\\u205f\\u3000]'
const stringLiteralPattern = '"(?:[^"\\\\]|\\\\.)*"|`[^`]*`'
const keyPattern = new RegExp(`^${goWhitespaceClass}*(${stringLiteralPattern})`, 'su')
const operatorPattern = new RegExp(
  `^\\)${goWhitespaceClass}+((?:(?!${goWhitespaceClass}).)+)`,
  'su',
)
const valuePattern = new RegExp(`^${goWhitespaceClass}+(${stringLiteralPattern})`, 'su')

/**
 * Splits the text after the opening parenthesis into key, operator and value. The parts from the
 * first syntax error on are undefined.
 */
function scanComparison(text: string) {
  const [keyPart = '', keyLiteral] = keyPattern.exec(text) ?? []
  const key = tryUnquote(keyLiteral)
  if (key === undefined) return {}
  const afterKey = text.slice(keyPart.length)
  const [operatorPart = '', operator] = operatorPattern.exec(afterKey) ?? []
  if (operator === undefined) return { key }
  const [, valueLiteral] = valuePattern.exec(afterKey.slice(operatorPart.length)) ?? []
  const value = tryUnquote(valueLiteral)
  return value === undefined ? { key, operator } : { key, operator, value }
}

function tryUnquote(quoted: string | undefined): string | undefined {
  if (quoted === undefined) return undefined
  try {
    return unquoteGoString(quoted)
  } catch (error) {
    if (error instanceof SyntaxProblem) return undefined
    throw error
  }
}
