// This module lists what differs between two values: the fields of JSON, or the lines of text.
import type { JsonText } from '../../../data/values/json-text.js'
import { escapeLine } from '../text/value-text.js'
import { compareLists, pairIndexes } from './compare-lists.js'
import { appearanceOf, escapeLookalikes, quoteAsAscii } from './lookalikes.js'
import { mapPair, type Pair } from './pair.js'

/** A field or line that differs. Its text is undefined in the value that lacks it. */
export interface ChangedPart {
  /** The path of a field, such as `hosts[1].port`, or the number of a line. */
  readonly name: string
  readonly before: string | undefined
  readonly after: string | undefined
}

/** The names of members and the indexes of items that lead to a field. */
type Path = readonly (string | number)[]

type Field = Pair<JsonText | undefined>

/**
 * Returns the fields that differ. There are none if only the layout or the order of members
 * differs, or if one value is an object and the other an array.
 */
export function findChangedFields(values: Pair<JsonText>): ChangedPart[] {
  const changes: { path: Path; field: Field }[] = []
  const compareChildren = (parents: Pair<JsonText>, parentPath: Path): void => {
    const children = parents[0].type === 'array' ? pairItems(parents) : pairMembers(parents)
    for (const [step, field] of children) {
      const [before, after] = field
      if (before?.text === after?.text) continue
      const path = [...parentPath, step]
      if (before && before.type !== 'scalar' && before.type === after?.type) {
        compareChildren([before, after], path)
      } else changes.push({ path, field })
    }
  }
  if (values[0].type === values[1].type) compareChildren(values, [])
  const names = nameFields(changes.map(({ path }) => path))
  return changes.map(({ field }, index) => toChangedField(names[index] ?? '', field))
}

function pairMembers(objects: Pair<JsonText>): [name: string, Field][] {
  const members = mapPair(objects, (object) => object.children())
  const names = new Set([...members[0].keys(), ...members[1].keys()])
  return [...names].map((name) => [name, mapPair(members, (all) => all.get(name))])
}

/** If the length has changed, items are paired by content, so that an insertion is one change. */
function pairItems(arrays: Pair<JsonText>): [index: number, Field][] {
  const items = mapPair(arrays, (array) => [...array.children().values()])
  const [before, after] = items
  if (before.length === after.length) return before.map((item, at) => [at, [item, after[at]]])
  return compareLists(mapPair(items, (all) => all.map((item) => item.toLine())))
    .flatMap(pairIndexes)
    .map((indexes) => [
      indexes[1] ?? indexes[0] ?? 0,
      mapPair(indexes, (index, side) => (index === undefined ? undefined : items[side][index])),
    ])
}

/** Joins each path with dots. Names are quoted only if two different paths would look equal. */
function nameFields(paths: readonly Path[]): string[] {
  const format = (path: Path, formatName: (name: string) => string): string =>
    path.map((step) => (typeof step === 'number' ? `[${step}]` : formatName(step))).join('')
  const names = paths.map((path) => format(path, (name) => `.${name}`).replace(/^\./, ''))
  if (names.length < 2) return names
  const exactNames = paths.map((path) => format(path, (name) => `[${quoteAsAscii(name)}]`))
  const appearances = names.map(appearanceOf)
  const lastByAppearance = new Map(appearances.map((text, index) => [text, exactNames[index]]))
  const ambiguous = new Set(
    appearances.filter((text, index) => lastByAppearance.get(text) !== exactNames[index]),
  )
  return names.map((name, at) => (ambiguous.has(appearances[at] ?? '') && exactNames[at]) || name)
}

/** Strings are shown without needless escapes, unless they differ only in those. */
function toChangedField(name: string, field: Field): ChangedPart {
  const texts = mapPair(field, (json) => json?.unescaped().toLine())
  const [before, after] = texts[0] === texts[1] ? mapPair(field, (json) => json?.toLine()) : texts
  return { name, before, after }
}

/** Splits text into lines that keep their line ends. */
export const splitLines = (text: string): string[] =>
  text
    .split('\n')
    .map((line, index, { length }) => (index < length - 1 ? `${line}\n` : line))
    .filter((line) => line !== '')

/** Returns the lines that differ, numbered as in the new text unless they were removed. */
export function findChangedLines(texts: Pair<string>): ChangedPart[] {
  const lines = mapPair(texts, splitLines)
  const parts = compareLists(lines)
    .flatMap(pairIndexes)
    .flatMap((indexes) => {
      const pair = mapPair(indexes, (at, side) => (at === undefined ? undefined : lines[side][at]))
      if (pair[0] === pair[1]) return []
      const [before, after] = withoutCommonLayout(pair)
      return { name: String(1 + (indexes[1] ?? indexes[0] ?? 0)), before, after }
    })
  const sides = mapPair(['before', 'after'] as const, (side) => parts.flatMap((p) => p[side] ?? []))
  const escaped = escapeLookalikes(sides, escapeLine)
  return parts.map(({ name, before, after }) => ({
    name,
    before: before && (escaped.get(before) ?? before),
    after: after && (escaped.get(after) ?? after),
  }))
}

/** Removes the line ends unless only they differ, and the indentation unless it differs. */
function withoutCommonLayout(lines: Pair<string | undefined>): Pair<string | undefined> {
  const withoutEnds = mapPair(lines, (line) => line?.replace(/\r?\n$/, ''))
  const shown = withoutEnds[0] === withoutEnds[1] ? lines : withoutEnds
  const [oldIndent, newIndent] = mapPair(shown, (line) => line?.match(/^[ \t]*/)?.[0])
  const isCommon = oldIndent === newIndent
  return isCommon ? mapPair(shown, (line) => line?.slice(oldIndent?.length)) : shown
}
