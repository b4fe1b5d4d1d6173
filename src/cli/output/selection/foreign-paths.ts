// This module translates a path in the syntax of kubectl or jq into one that tsctl reads. Only
// messages use the translation: quotes, `*` and brackets without an index are valid in a name.
import { escapeControlCharacters } from '../text/display-text.js'
import { escapeName } from './field-names.js'

/** The step of a wildcard, a slice or a filter, each of which may select any child. */
export const anyChild = Symbol('anyChild')

/** A name, an index, or `anyChild`. */
export type PathStep = string | typeof anyChild

export interface ForeignPath {
  readonly steps: readonly PathStep[]
  /** The rule of tsctl's paths that the text breaks, or undefined if it breaks none. */
  readonly brokenRule: string | undefined
}

const bracketRule = 'a path has no quotes, and no brackets except around an index'
const selectorRule =
  'a path has no wildcards, filters or expressions, so select one item, or use jq on -w jsonl'
const negativeIndexRule = 'an index counts from the first item, so use jq on -w jsonl for the last'
export const dotRule = '\\. is a dot in a name'

/** A bracket may be unclosed, because --where ends its field at the `=` of a filter. */
const stepPattern = new RegExp(
  /\[?"(?<double>[^"]*)"\]?|\['(?<single>[^']*)'\]|\[(?<bracketed>[^\]]*)\]?/.source +
    /|(?:\\+\.|\\[[\\]|[^.["])+/.source,
  'g',
)

/** Reads a path as kubectl or jq would. The shell may have removed the quotes in brackets. */
export function parseForeignPath(text: string): ForeignPath {
  // jq passes a path to a function with `|`, and makes it optional with `?`.
  const path = text.replace(/\s*\|[^\]"]*$|\?(?=[.[]|$)/g, '')
  const steps = [...path.matchAll(stepPattern)].map(({ 0: token, groups = {} }): PathStep => {
    const { double, single, bracketed } = groups
    const isSelector = bracketed === undefined ? token === '*' : selectorPattern.test(bracketed)
    const name = double ?? single ?? bracketed ?? token
    return isSelector ? anyChild : name.replace(/\\+(\.)|\\([[\\])/g, '$1$2')
  })
  if (/\[-\d+\]/.test(text)) return { steps, brokenRule: negativeIndexRule }
  if (steps.includes(anyChild) || path !== text) return { steps, brokenRule: selectorRule }
  const isForeign = /["[]/.test(text.replace(/\\[[\\]|\[\d+\]/g, ''))
  return { steps, brokenRule: isForeign ? bracketRule : undefined }
}

/** Matches what brackets hold in `[]`, `[*]`, `[?(…)]`, `[-1]`, `[0:2]` and `[0,1]`. */
const selectorPattern = /^(?:\*?|\?.*|-\d+|[\d-]*[:,][\d:,-]*)$/s

export interface PathAdvice {
  /** The path in tsctl's syntax, quoted for a shell if necessary. */
  readonly path: string
  /** The rules that explain the characters in `path`, each after a semicolon. */
  readonly rules: string
}

/** Formats a path for a message. Its first step is the column, and `anyChild` becomes 0. */
export function advisePath(steps: readonly PathStep[], rules: readonly string[]): PathAdvice {
  const names = steps.map((step) => (step === anyChild ? '0' : step))
  const text = names.map(escapeName).join('.')
  const shown = escapeControlCharacters(text).replaceAll('\n', '\\n')
  const allRules = [
    ...rules,
    ...(names.some((name) => name.includes('.'))
      ? [`${dotRule}, and needs quotes in a shell`]
      : []),
    ...(/[,"]/.test(text) ? [csvRule] : []),
  ]
  return {
    path: /^[\p{L}\p{N}_./:@+-]+$/u.test(text) ? text : `'${shown.replaceAll("'", "'\\''")}'`,
    rules: allRules.map((rule) => `; ${rule}`).join(''),
  }
}

const csvRule = `in --columns, double quotes enclose a whole item, as in '"value.a,b"'`

interface KnownColumns {
  /** Returns the name of the column that a typed name means. */
  find(name: string): string | undefined
  /** The name of the column that has paths, if there is one. */
  readonly parent: string | undefined
}

/**
 * Returns what to write in place of an unknown name such as `$.spec.ports[0]`, `{.key}` or
 * `value["a"]`, or undefined if it does not look like a path.
 */
export function suggestField(
  typedName: string,
  { find, parent }: KnownColumns,
): string | undefined {
  const text = typedName.trim().replace(/^\{(.*)\}$/s, '$1')
  if (!/^(?:\$?[.[]|[\w-]+[.[])/.test(text)) return undefined
  const { steps, brokenRule } = parseForeignPath(text.replace(/^\$/, ''))
  const [first, ...rest] = steps
  const column = typeof first === 'string' ? find(first) : undefined
  if (parent === undefined) return column && rest.length === 0 ? `write ${column}` : undefined
  const fullPath = [parent, ...(column === parent ? rest : steps)]
  const { path, rules } = advisePath(fullPath, brokenRule === undefined ? [] : [brokenRule])
  // `.name` may mean the column of that name, or a field of the value.
  const isAmbiguous = column !== undefined && column !== parent && rest.length === 0
  return `write ${isAmbiguous ? `${column} or ` : ''}${path}${rules}`
}

/** Returns the advice for a list of --columns whose double quotes are not valid in CSV. */
export function explainQuotes(list: string): string {
  const items = list.match(/(?:\[[^\]]*\]|"[^"]*"|[^,])+/g) ?? []
  const item = items.find((it) => /^[^"]*[.[][^"]*"/.test(it)) ?? ''
  const field = item.replace(/^[^.["]*:/, '')
  const find = (name: string) => (name.toLowerCase() === 'value' ? 'value' : undefined)
  return suggestField(field, { find, parent: 'value' }) ?? csvRule
}
