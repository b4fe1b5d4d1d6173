// This module lists what differs between two values: the fields of JSON, or the lines of text.
import { diffArrays } from 'diff'
import type { JsonText } from '../../../data/values/json-text.js'
import { mapPair, type Pair } from './first-difference.js'

/** A field or line that differs. Its text is undefined in the value that lacks it. */
export interface ChangedPart {
  /** The path of a field, such as `hosts[1].port`, or the number of a line. */
  readonly name: string
  readonly before: string | undefined
  readonly after: string | undefined
}

/**
 * Returns the fields that differ. There are none if only the layout or the order differs, or if one
 * value is an object and the other an array.
 */
export function findChangedFields(values: Pair<JsonText>): ChangedPart[] {
  const parts: ChangedPart[] = []
  const compareChildren = ([before, after]: Pair<JsonText>, path: string): void => {
    const compare = (field: string, oldField?: JsonText, newField?: JsonText): void => {
      if (oldField?.text === newField?.text) return
      const member = path === '' ? field : `${path}.${field}`
      const name = before.type === 'array' ? `${path}[${field}]` : member
      if (oldField && oldField.type !== 'scalar' && oldField.type === newField?.type) {
        compareChildren([oldField, newField], name)
      } else parts.push(toChangedField(name, [oldField, newField]))
    }
    const [oldFields, newFields] = [before.children(), after.children()]
    for (const [field, oldField] of oldFields) compare(field, oldField, newFields.get(field))
    for (const [field, newField] of newFields) {
      if (!oldFields.has(field)) compare(field, undefined, newField)
    }
  }
  if (values[0].type === values[1].type) compareChildren(values, '')
  return parts
}

/** Strings are shown without needless escapes, unless they differ only in those. */
function toChangedField(name: string, fields: Pair<JsonText | undefined>): ChangedPart {
  const texts = mapPair(fields, (json) => json?.unescaped().toLine())
  const [before, after] = texts[0] === texts[1] ? mapPair(fields, (json) => json?.toLine()) : texts
  return { name, before, after }
}

/**
 * The limit on the edit distance (the number of added and removed lines), because finding the
 * shortest diff takes time quadratic in that distance. Beyond the limit, all lines between the
 * first and the last difference count as changed.
 */
export const maxEdits = 1000

/** A run of lines that both texts have, or of lines that were replaced, added or removed. */
type LineRun =
  | { readonly common: readonly string[] }
  | { readonly common?: undefined; removed: readonly string[]; added: readonly string[] }

/** Compares two lists of lines. By default, lines must be identical to count as common. */
export function compareLines(
  [before, after]: Pair<readonly string[]>,
  comparator = (left: string, right: string): boolean => left === right,
): LineRun[] {
  const changes = diffArrays([...before], [...after], { comparator, maxEditLength: maxEdits })
  if (changes === undefined) return compareEnds([before, after])
  const runs: LineRun[] = []
  for (const { added, removed, value } of changes) {
    const last = runs.at(-1)
    if (!added && !removed) runs.push({ common: value })
    else if (last && !last.common) last[added ? 'added' : 'removed'] = value
    else runs.push({ removed: removed ? value : [], added: added ? value : [] })
  }
  return runs
}

function compareEnds([before, after]: Pair<readonly string[]>): LineRun[] {
  const commonMax = Math.min(before.length, after.length)
  let head = 0
  while (head < commonMax && before[head] === after[head]) head++
  let tail = 0
  while (head + tail < commonMax && before.at(-1 - tail) === after.at(-1 - tail)) tail++
  const [removed, added] = mapPair([before, after], (all) => all.slice(head, all.length - tail))
  return [
    { common: after.slice(0, head) },
    { removed, added },
    { common: after.slice(after.length - tail) },
  ]
}

/** Returns the lines that differ, numbered as in the new text unless they were removed. */
export function findChangedLines(texts: Pair<string>): ChangedPart[] {
  const parts: ChangedPart[] = []
  let oldNumber = 0
  let newNumber = 0
  for (const run of compareLines(mapPair(texts, (text) => text.match(/[^\n]*\n|[^\n]+/g) ?? []))) {
    oldNumber += run.common?.length ?? 0
    newNumber += run.common?.length ?? 0
    if (run.common) continue
    for (let index = 0; index < Math.max(run.removed.length, run.added.length); index++) {
      const lines = [run.removed[index], run.added[index]] as const
      if (lines[0] !== undefined) oldNumber++
      if (lines[1] !== undefined) newNumber++
      const [before, after] = withoutCommonLayout(lines)
      parts.push({ name: String(after === undefined ? oldNumber : newNumber), before, after })
    }
  }
  return parts
}

/** Removes the indentation and the line end, each unless the two lines differ only in that. */
function withoutCommonLayout(lines: Pair<string | undefined>): Pair<string | undefined> {
  let shown = lines
  for (const layout of [/\r?\n$/, /^[ \t]+/]) {
    const trimmed = mapPair(shown, (line) => line?.replace(layout, ''))
    if (trimmed[0] !== trimmed[1]) shown = trimmed
  }
  return shown
}
