// This module parses one --set or --unset of `put`, and refuses what is wrong whatever the stored
// value is. A message never repeats the text after the `=`, which may be a secret.

import { isUtf8 } from 'node:buffer'
import { findJsonError } from '../../../data/values/json-text.js'
import { namesFile } from '../../../platform/files/names-file.js'
import { argToBytes, goQuote, UsageError } from '../../command.js'
import { describeEmpty } from '../../command-line/arguments/declaration.js'
import type { TypedFlag } from '../../command-line/arguments/parse.js'
import { shellQuote } from '../../command-line/arguments/shell-quote.js'
import { isValuePath, splitFieldName } from '../../output/selection/field-names.js'
import { type FieldPath, parseFieldPath } from '../../output/selection/field-path.js'

export interface FieldChange {
  /** These stand for `PATH=TEXT`, `PATH:=JSON`, `PATH[]:=JSON` and --unset. */
  readonly kind: 'text' | 'json' | 'append' | 'unset'
  readonly typedPath: string
  /** The path in the syntax of --columns, which has `[0]` in place of a final `[]`. */
  readonly pathText: string
  /** For `append`, this is the path of the list, which is empty for the value itself. */
  readonly path: FieldPath
  /** The text or the JSON to store. */
  readonly operand: string
}

/** Matches a final `[]` that is not escaped, with the text before it. */
const appendPattern = /^((?:\\.|[^\\])*)\[\]$/s

/** Parses a path in which the leading `.` or `value.` is optional. */
export const parseValuePath = (text: string): FieldPath =>
  parseFieldPath(isValuePath(text) ? (splitFieldName(text)?.pathText ?? '') : text)

/** Formats the flag that stores `json`, for a message. */
export const formatJsonFlag = (typedPath: string, json = 'JSON'): string =>
  `--set ${shellQuote(`${typedPath}:=${json}`)}`

export function parseFieldChange({ name, text }: Pick<TypedFlag, 'name' | 'text'>): FieldChange {
  if (text === '') throw new UsageError(describeEmpty(`--${name}`))
  const [, typedPath = '', operator, operand = ''] = /^([^=]*?)(?:(:?=)(.*))?$/s.exec(text) ?? []
  // Without an `=`, the argument of --set may be a text.
  if (name === 'set' && !operator) throw new UsageError('--set needs PATH=TEXT or PATH:=JSON')
  if (name === 'unset' && operator) throw new UsageError('--unset takes only a path, without =')
  const pathText = operator ? typedPath.replace(appendPattern, '$1[0]') : typedPath
  const path = parseValuePath(pathText)
  const problem = isUtf8(argToBytes(text))
    ? (findPathProblem(typedPath, path) ??
      (operator === '=' ? findTextProblem(typedPath, operand) : undefined) ??
      (operator === ':=' ? findJsonProblem(typedPath, operand) : undefined))
    : 'the argument is not UTF-8, which JSON requires'
  if (problem !== undefined) throw new UsageError(`--${name} ${goQuote(typedPath)}: ${problem}`)
  const field = { typedPath, pathText, path }
  if (operator !== ':=') return { ...field, kind: operator ? 'text' : 'unset', operand }
  if (pathText === typedPath) return { ...field, kind: 'json', operand: operand.trim() }
  return { ...field, kind: 'append', path: path.slice(0, -1), operand: operand.trim() }
}

function findPathProblem(typedPath: string, path: FieldPath): string | undefined {
  if (path.includes(''))
    return 'the path has an empty name; dots separate names, and \\. is a dot in a name'
  if (typedPath.startsWith('-'))
    return 'the path begins with a hyphen, like a flag; if a name does, write a dot before it'
  if (typedPath.trim() === typedPath) return undefined
  return 'the path begins or ends with a space; remove it, or use `edit` for such a name'
}

function findTextProblem(typedPath: string, text: string): string | undefined {
  if (appendPattern.test(typedPath)) return `an item needs JSON; use ${formatJsonFlag(typedPath)}`
  const flag = formatJsonFlag(typedPath, text === '' ? '""' : '"TEXT"')
  if (text === '') return `${describeEmpty('the text')} To store an empty string, use ${flag}`
  if (!(text.startsWith('@') && namesFile(text.slice(1)))) return undefined
  const advice = `"$(cat FILE)" passes its contents, and ${flag} stores the text`
  return `the text names a file, which is not read; ${advice}`
}

/** The error of the parser is left out, because it quotes the text. */
function findJsonProblem(typedPath: string, json: string): string | undefined {
  if (findJsonError(json) === undefined) return undefined
  const advice = `a string needs double quotes, as in ${formatJsonFlag(typedPath, '"TEXT"')}`
  return `the text after := is not valid JSON; ${advice}`
}
