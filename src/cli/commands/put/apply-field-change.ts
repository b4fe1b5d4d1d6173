// This module applies one --set or --unset of `put` to the text of a JSON value, and refuses a
// change that does not fit that value. A message repeats neither the new text nor a stored one.

import { isDeepStrictEqual } from 'node:util'
import {
  appendChild,
  type Container,
  removeChild,
  replaceChild,
} from '../../../data/values/json-splice.js'
import { type ChildSpan, locateChildrenAt, skipSpace } from '../../../data/values/json-syntax.js'
import { findJsonError, JsonText, nameOf } from '../../../data/values/json-text.js'
import { CommandError, goQuote } from '../../command.js'
import { shellQuote } from '../../command-line/arguments/shell-quote.js'
import { isValuePath } from '../../output/selection/field-names.js'
import type { FieldPath } from '../../output/selection/field-path.js'
import { parseForeignPath } from '../../output/selection/foreign-paths.js'
import { isMistyped } from '../../output/selection/other-spelling.js'
import { type FieldChange, formatJsonFlag, parseValuePath } from './field-change.js'

/** Returns the new text. `text` must be a JSON object or list. */
export function applyFieldChange(
  text: string,
  change: FieldChange,
  reportMistake: (mistake: string) => void,
): string {
  const { kind, typedPath, operand } = change
  const { parent, field, missing } = followPath(text, change)
  if (missing.length > 0) {
    const added = handleMissingField(field, missing, change)
    if (added === undefined) reportMistake(`--unset ${goQuote(typedPath)}: there is no such field`)
    return added ?? text
  }
  switch (kind) {
    case 'text':
      return replaceChild(parent, field.span, encodeText(field, change))
    case 'json':
      return replaceChild(parent, field.span, operand)
    case 'append':
      if (typeOf(field) === 'a list') return appendChild(field, { json: operand })
      throw refusal(change, `[] appends to a list, but this is ${typeOf(field)}; := replaces it`)
    case 'unset':
      if (typeOf(parent) === 'an object') return removeChild(parent, field.span)
      throw refusal(change, 'an item of a list cannot be removed; --set with := replaces the list')
  }
}

function refusal({ kind, typedPath }: FieldChange, problem: string): CommandError {
  const flag = kind === 'unset' ? '--unset' : '--set'
  return new CommandError(`nothing written: ${flag} ${goQuote(typedPath)}: ${problem}`)
}

/** A scalar is a container without children. */
const openField = (text: string, span: ChildSpan): Container => ({
  text,
  span,
  children: locateChildrenAt(text, span.start),
})

const namesOf = ({ text, children }: Container): string[] =>
  children.map((child, index) => nameOf(text, child) ?? String(index))

const typesByFirstCharacter: Readonly<Record<string, string>> = {
  '{': 'an object',
  '[': 'a list',
  '"': 'a string',
  t: 'a boolean',
  f: 'a boolean',
  n: 'null',
}
const typeAt = (json: string, offset = 0): string =>
  typesByFirstCharacter[json.charAt(offset)] ?? 'a number'
const typeOf = ({ text, span }: Container): string => typeAt(text, span.start)

/** Returns the last field of the path that exists, and the names that are `missing` below it. */
function followPath(text: string, change: FieldChange) {
  const { path } = change
  const start = skipSpace(text, 0)
  let field = openField(text, { nameStart: start, nameEnd: start, start, end: text.length })
  let parent = field
  requireOneMeaning(field, change)
  for (const [depth, name] of path.entries()) {
    const names = namesOf(field)
    const child = field.children[names.indexOf(name)]
    if (child === undefined) return { parent, field, missing: path.slice(depth) }
    if (names.indexOf(name) !== names.lastIndexOf(name))
      throw refusal(change, `the field ${goQuote(name)} occurs twice; use \`edit\``)
    parent = field
    field = openField(text, child)
  }
  return { parent, field, missing: [] }
}

/** The start of `value.a` may be the optional prefix of a path, or a field of that name. */
function requireOneMeaning(root: Container, change: FieldChange): void {
  const { typedPath, pathText } = change
  if (!isValuePath(pathText) || pathText.startsWith('.')) return
  const name = namesOf(root).find((it) => it.toLowerCase() === 'value')
  if (name === undefined) return
  const rest = typedPath.slice(name.length)
  const choices = [`.${name}${rest}`, rest].map((it) => shellQuote(it)).join(' or ')
  throw refusal(change, `the JSON has a field ${goQuote(name)}, so write ${choices}`)
}

/** Adds the field to `owner` if the change may do so. Returns undefined if nothing is to unset. */
function handleMissingField(owner: Container, missing: FieldPath, change: FieldChange) {
  const { kind, typedPath, pathText, operand } = change
  const [name = ''] = missing
  const type = typeOf(owner)
  // A wildcard or a filter of jq must not become the name of a new field.
  // Only `pathText` shows the escapes, but its names that exist may have any character.
  const rule =
    parseForeignPath(pathText).brokenRule && parseForeignPath(missing.join('.')).brokenRule
  if (rule) throw refusal(change, `there is no such field; ${rule}; \`edit\` adds any name`)
  const indexRule = 'an index must exist, and []:= appends'
  if (type === 'a list')
    throw refusal(change, `the list has no item ${goQuote(name)}; ${indexRule}`)
  if (type === 'an object' && /^\d+$/.test(name) && typedPath.includes(`[${name}]`))
    throw refusal(change, `an index must exist, and this is an object; its field is .${name}`)
  if (owner.text.startsWith('"{', owner.span.start))
    throw refusal(change, 'a path does not enter a string that holds JSON; use `edit`')
  if (type === 'an object' && missing.length === 1 && (kind === 'json' || kind === 'append'))
    return appendChild(owner, { name, json: kind === 'append' ? `[${operand}]` : operand })
  // The shell removes the backslash of an unquoted `\.`, which splits one name into several.
  const meant = missing.map((_, index) => missing.slice(0, index + 1).join('.'))
  // Commas separate nothing, so `a,b` is one name.
  meant.push(...name.split(','))
  const similar = namesOf(owner).find((it) => meant.some((typed) => isMistyped(typed, it)))
  const dotAdvice = similar?.includes('.') ? ' (\\. is a dot in a name)' : ''
  const found = similar === undefined ? '' : `, but there is ${goQuote(similar)}${dotAdvice}`
  const problem = `there is no field ${goQuote(name)}${found}`
  if (kind === 'unset' && similar === undefined) return undefined
  if (kind === 'unset') throw refusal(change, problem)
  if (type !== 'an object')
    throw refusal(change, `${problem}, because its parent is ${type}; := replaces that`)
  if (missing.length > 1)
    throw refusal(change, `${problem}; := adds only the last name, so add this one first`)
  throw refusal(change, `${problem}; to add the field, use ${formatJsonFlag(typedPath)}`)
}

/** Returns the JSON for the TEXT of `PATH=TEXT`, in the type that the field has. */
function encodeText(field: Container, change: FieldChange): string {
  const { typedPath, operand } = change
  if (namesOtherField(new JsonText(field.text), change)) {
    const flag = formatJsonFlag(typedPath, '"TEXT"')
    const advice = `give each field its own --set, or store the text with ${flag}`
    throw refusal(change, `the text has a comma that is followed by another field and =; ${advice}`)
  }
  const type = typeOf(field)
  if (type === 'a string') return JSON.stringify(operand)
  const takesText = type === 'a number' || type === 'a boolean'
  const isLiteral = operand.trim() === operand && findJsonError(operand) === undefined
  if (takesText && isLiteral && typeAt(operand) === type) return operand
  const problem = `the field is ${type}${takesText ? ', but the text is not' : ''}`
  throw refusal(change, `${problem}; ${formatJsonFlag(typedPath)} sets any JSON`)
}

/** Detects Helm's `a=1,b=2`. The second path may begin at the value or beside the first field. */
const namesOtherField = (json: JsonText, { path, operand }: FieldChange): boolean =>
  [...operand.matchAll(/,([^,=]+?):?=/g)]
    .map(([, typedPath = '']) => parseValuePath(typedPath.trim()))
    .flatMap((other) => [other, [...path.slice(0, -1), ...other]])
    .some((other) => !isDeepStrictEqual(other, path) && json.at(other) !== undefined)
