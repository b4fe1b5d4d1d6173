// This module explains a `value.PATH` that no value has. It searches the values for the path that
// the user has meant, so that the message can name it.
import { JsonText, parseIndex } from '../../../data/values/json-text.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import type { Column } from '../columns/column.js'
import type { FieldUse, Finding } from '../columns/query-types.js'
import type { Value } from '../columns/value.js'
import { isSameName } from './field-names.js'
import { childrenOf, containerType, type FieldPath, fieldAt } from './field-path.js'
import {
  advisePath,
  anyChild,
  dotRule,
  type ForeignPath,
  type PathStep,
  parseForeignPath,
} from './foreign-paths.js'
import { isMistyped } from './other-spelling.js'

/** A path that a value has, and that differs from the typed one in more than its spelling. */
interface Correction {
  readonly names: FieldPath
  /** Whether the typed path passes through a list without an index. */
  readonly lacksIndex: boolean
  /** Whether `names` ends at an index of that list, because no item has the rest of the path. */
  readonly isPartial: boolean
}

/** The items of a list are usually alike, so a search of the first ones is enough. */
const searchedChildrenMax = 100

/** A remembered name keeps its value in memory. */
const comparedNamesMax = 1000

const indexRule = 'a list needs an index'
const stringRule =
  'a path does not enter a string that holds JSON, so use fromjson of jq on -w jsonl --decode'
const spellingRule = `names must match exactly, and ${dotRule}`

/** What the values have shown about a requested field that none of them has had. */
export class MissingField {
  /** The name of the column, such as `value.host`. */
  readonly name: string
  readonly path: FieldPath
  readonly #parentName: string
  readonly #foreignPath: ForeignPath
  readonly #mayBeGone: boolean
  /** The names that have been compared with the path, by their depth. */
  readonly #comparedNames: Set<string>[] = []
  #spelling: string | undefined
  #found: Correction | undefined
  /** Whether the path continues inside a string that holds JSON. */
  #isInString = false
  /** The largest numbers of names of `path` that have led to an object, and to a list. */
  #objectDepth = -1
  #listDepth = -1

  constructor(name: string, path: FieldPath, { mayBeGone = false }: FieldUse) {
    this.#mayBeGone = mayBeGone
    const dot = name.indexOf('.')
    this.name = name
    this.path = path
    this.#parentName = name.slice(0, dot)
    this.#foreignPath = parseForeignPath(name.slice(dot + 1))
  }

  /** A list lacks no index if other values have an object in its place, which the path may mean. */
  get #correction(): Correction | undefined {
    const found = this.#found
    if (!found?.lacksIndex) return found
    const mayMeanObject = this.#listDepth >= 0 && this.#objectDepth >= this.#listDepth
    return mayMeanObject || (found.isPartial && this.#spelling !== undefined) ? undefined : found
  }

  /** The name that a value has in place of the first missing name of the path. */
  get spelling(): string | undefined {
    return this.#spelling
  }

  get severity(): Finding['severity'] {
    const { lacksIndex, isPartial = true } = this.#correction ?? {}
    const hasOtherPath = !(isPartial || (lacksIndex && this.#mayBeGone))
    return this.#spelling !== undefined || this.#isInString || hasOtherPath
      ? 'likelyMistake'
      : 'warning'
  }

  /** Whether the problem is the form of the path, so that the field needs a message of its own. */
  get isMalformed(): boolean {
    return this.#isInString || (this.#correction ?? this.#foreignPath.brokenRule) !== undefined
  }

  /** Looks for the intended field in a value that lacks the path. */
  search(document: Value): void {
    const { steps, brokenRule } = this.#foreignPath
    const mayHaveOtherPath = this.#follow(document, 0) || brokenRule !== undefined
    if (!mayHaveOtherPath || this.#found?.isPartial === false) return
    const found = findPath(document, steps)
    const hasEscapeProblem = found?.names.some((name) => /[.\\]/.test(name))
    if (found && (found.lacksIndex || brokenRule || hasEscapeProblem)) this.#found = found
  }

  /**
   * Follows the path, and looks for a similar name where it ends. Returns whether it ends in a
   * list, or may mean a name with a dot. Only then is the slower `findPath()` needed.
   */
  #follow(parent: Value, depth: number): boolean {
    const type = containerType(parent)
    if (type === undefined) this.#isInString ||= hasPathInString(parent, this.path.slice(depth))
    if (type === 'object') this.#objectDepth = Math.max(this.#objectDepth, depth)
    if (type === 'array') this.#listDepth = Math.max(this.#listDepth, depth)
    const typed = this.path[depth] ?? ''
    const names = parent instanceof JsonText ? parent.names() : [...childrenOf(parent).keys()]
    const child = fieldAt(parent, [typed])
    const isLast = depth === this.path.length - 1
    const isAmbiguous =
      (type === 'array' && child === undefined) ||
      (!isLast &&
        names.some((name) => name.includes('.') && name.startsWith(typed.replace(/\\+$/, ''))))
    if (child !== undefined) return this.#follow(child, depth + 1) || isAmbiguous
    const compared = this.#comparedNames[depth] ?? new Set()
    this.#comparedNames[depth] = compared
    for (const name of names.filter((it) => !compared.has(it))) {
      if (compared.size < comparedNamesMax) compared.add(name)
      // The path may also have a wildcard, or an index in brackets.
      const isSimilar = typed === '*' || isMistyped(typed.replace(/\[.*/, ''), name)
      // In `state NOT in (a)` and `n + m > 5`, the words before the operator become the name.
      if (isSimilar || typed.startsWith(`${name} `)) this.#spelling ??= name
    }
    return isAmbiguous
  }

  describeMalformed(): string {
    if (this.#isInString) return `no value has the field ${this.name}; ${stringRule}`
    const { steps, brokenRule } = this.#foreignPath
    const correction = this.#correction
    const rules = [brokenRule ?? [], correction?.lacksIndex ? indexRule : []].flat()
    const advice = advisePath([this.#parentName, ...(correction?.names ?? steps)], rules)
    const lead = correction?.isPartial === false ? ', but one has' : '; try'
    return `no value has the field ${this.name}${lead} ${advice.path}${advice.rules}`
  }
}

/** The fields that are not `isMalformed` share one message. */
export function describeMissingFields(fields: readonly MissingField[]): Finding[] {
  const malformed = fields.filter((it) => it.isMalformed)
  const findings = malformed.map((it) => ({ text: it.describeMalformed(), severity: it.severity }))
  const others = fields.filter((it) => !it.isMalformed)
  if (others.length === 0) return findings
  const { spelling, severity = 'warning' } = others.find((it) => it.spelling !== undefined) ?? {}
  const found = spelling === undefined ? '' : `, but one has ${quoteGoString(spelling)}`
  const names = others.map(({ name }) => name).join(' or ')
  const text = `no value has the field ${names}${found}; ${spellingRule}`
  return [...findings, { text, severity }]
}

/**
 * On `-w jsonl`, jq reads a row's own fields as `.key` and `.value.state`. Returns the finding for
 * such a short path, whose column is `name`, in case no value has the field.
 */
export function describeAmbiguousPath(
  typedName: string,
  { name, offered }: { name: string; offered: readonly Column<never>[] },
): Finding | undefined {
  const [, first = '', rest] = /^\s*\.([^.[]+)(.*)$/s.exec(typedName) ?? []
  const column = offered.find((it) => isSameName(it.name, first))
  if (column === undefined) return undefined
  const problem = `${typedName.trim()} is short for ${name}, which no value has`
  const advice = `write ${column.name}${rest} for the field of the row, or ${name} if that is meant`
  return { text: `${problem}; ${advice}`, severity: 'refused' }
}

function hasPathInString(field: Value, path: FieldPath): boolean {
  const text = field instanceof JsonText ? field.toPrimitive() : field
  if (typeof text !== 'string' || !/^\s*[[{]/.test(text)) return false
  return JsonText.parse(text)?.at(path) !== undefined
}

/** Follows the steps, and allows for missing indexes, unescaped dots and mistyped names. */
function findPath(field: Value, steps: readonly PathStep[]): Correction | undefined {
  const [step] = steps
  if (step === undefined) return { names: [], lacksIndex: false, isPartial: false }
  const children = childrenOf(field)
  const lacksIndex = step !== anyChild && containerType(field) === 'array' && parseIndex(step) < 0
  let partial: Correction | undefined
  for (const { name, stepCount } of matchChildren([...children.keys()], steps, { lacksIndex })) {
    const rest = findPath(children.get(name), steps.slice(stepCount))
    if (rest === undefined) continue
    const names = [name, ...rest.names]
    const found = { ...rest, names, lacksIndex: lacksIndex || rest.lacksIndex }
    if (!found.isPartial) return found
    partial ??= found
  }
  return partial ?? (lacksIndex ? { names: ['0'], lacksIndex, isPartial: true } : undefined)
}

/** Returns the children that the first steps may mean, the likeliest first. */
function matchChildren(
  names: readonly string[],
  steps: readonly PathStep[],
  { lacksIndex }: { lacksIndex: boolean },
): { name: string; stepCount: number }[] {
  if (lacksIndex || steps[0] === anyChild) {
    const stepCount = lacksIndex ? 0 : 1
    return names.slice(0, searchedChildrenMax).map((name) => ({ name, stepCount }))
  }
  const end = steps.includes(anyChild) ? steps.indexOf(anyChild) : steps.length
  // The shell removes the backslash of an unquoted `\.`, which splits one name into several.
  const exact = steps
    .slice(0, end)
    .map((_, index) => ({ name: steps.slice(0, index + 1).join('.'), stepCount: index + 1 }))
    .filter(({ name }) => names.includes(name))
  if (exact.length > 0) return exact
  const similar = names.find((name) => isMistyped(String(steps[0]), name))
  return similar === undefined ? [] : [{ name: similar, stepCount: 1 }]
}
