// Compares `put --set` and `--unset` with a model, on generated JSON.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { applyFieldChange } from '../../../../src/cli/commands/put/apply-field-change.js'
import { parseFieldChange } from '../../../../src/cli/commands/put/field-change.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { jsonTexts } from '../../../support/values/json-texts.js'

/** An argument with `=` is that of --set, and any other is that of --unset. */
function apply(json: string, text: string): string {
  const change = parseFieldChange({ name: text.includes('=') ? 'set' : 'unset', text })
  return applyFieldChange(json, change, expect.unreachable)
}

/** A value in the model. Its member begins at `from`, which is `start` unless it has a name. */
interface Field {
  readonly path: string[]
  readonly from: number
  readonly start: number
  readonly end: number
  /** Whether a name of the path occurs twice in its object. */
  isAmbiguous?: boolean
}

/** Lists the root and all fields below it, without the product's scanner. */
function listFields(json: string): Field[] {
  const tokens = [...json.matchAll(/"(?:[^"\\]|\\.)*"|[[\]{}]|[\w.+-]+/gs)]
  function read(path: string[], from?: number): Field[] {
    const first = tokens.shift()
    const children: Field[][] = []
    const isContainer = /^[[{]/.test(first[0])
    while (isContainer && !/^[\]}]/.test(tokens[0][0])) {
      const name = first[0] === '{' ? tokens.shift() : undefined
      children.push(read([...path, name ? JSON.parse(name[0]) : `${children.length}`], name?.index))
    }
    const names = children.map(([child]) => child.path.at(-1))
    for (const [index, fields] of children.entries())
      if (names.filter((it) => it === names[index]).length > 1)
        for (const field of fields) field.isAmbiguous = true
    const last = isContainer ? tokens.shift() : first
    const end = last.index + last[0].length
    return [{ path, from: from ?? first.index, start: first.index, end }, ...children.flat()]
  }
  return read([])
}

/** Returns what `longer` has in addition, which must be one run of text that `accepts` allows. */
function hasOneExtraRun(longer: string, shorter: string, accepts): boolean {
  const length = longer.length - shorter.length
  return Array.from({ length: shorter.length }).some(
    (_, at) =>
      longer.slice(0, at) + longer.slice(at + length) === shorter && accepts(at, at + length),
  )
}

const isSeparator = (text: string): boolean => /^\s*,?\s*$/.test(text)

/** Applies one change, and compares its result and its bytes with the model's. */
function checkStep(before: string, { pick, action, json, text }): string {
  const fields = listFields(before).filter(({ path }) =>
    path.every((name) => name !== '' && name.trim() === name && name.isWellFormed()),
  )
  const { path, from, start, end, isAmbiguous } = fields[pick % fields.length]
  const typed = path.map((name) => `.${name.replace(/[.\\[]/g, '\\$&')}`).join('')
  if (isAmbiguous) {
    expect(() => apply(before, `${typed}:=1`)).toThrow('occurs twice')
    return before
  }
  const model = { root: JSON.parse(before) }
  const [name = '', ...outer] = ['root', ...path].reverse()
  const parent = outer.reduceRight((object, it) => object[it], model)
  const old = parent[name]
  const isReplaced = path.length > 0 && (action === 'text' || action === 'json')
  let after = before
  if (isReplaced) {
    const operands = { string: text, number: '1.50', boolean: 'false' }
    // After a name that ends with a colon, = would be read as :=.
    const operand = action === 'text' && !name.endsWith(':') ? operands[typeof old] : undefined
    const stored = operand === text ? JSON.stringify(text) : (operand ?? json.trim())
    after = apply(before, operand === undefined ? `${typed}:=${json}` : `${typed}=${operand}`)
    parent[name] = JSON.parse(stored)
    expect(after).toBe(before.slice(0, start) + stored + before.slice(end))
  } else if (action === 'unset' && path.length > 0 && !Array.isArray(parent)) {
    after = apply(before, typed)
    delete parent[name]
    const isMember = (a: number, b: number) =>
      a <= from && b >= end && isSeparator(before.slice(a, from) + before.slice(end, b))
    expect(hasOneExtraRun(before, after, isMember)).toBe(true)
  } else if (typeof old === 'object' && old !== null && !('new' in old)) {
    const isList = Array.isArray(old)
    after = apply(before, `${typed}${isList ? '[]' : '.new'}:=${json}`)
    old[isList ? old.length : 'new'] = JSON.parse(json)
    const isChild = (a: number, b: number) =>
      a > start &&
      a < end &&
      isSeparator(
        after
          .slice(a, b)
          .replace(json.trim(), '')
          .replace(/"new"\s*:/, ''),
      )
    expect(hasOneExtraRun(after, before, isChild)).toBe(true)
  }
  expect(JSON.stringify(JSON.parse(after))).toBe(JSON.stringify(model.root))
  return after
}

test('on generated JSON, the result is that of a model, and all other bytes stay', () => {
  const step = fc.record({
    pick: fc.nat(1000),
    action: fc.constantFrom('text', 'json', 'add', 'unset'),
    json: fc.oneof(jsonTexts, fc.constantFrom('1.10', 'null', '"\\u00e9"')),
    text: fc.string({ unit: 'binary', maxLength: 5 }).map((it) => `"\\${it}`),
  })
  const property = fc.property(jsonTexts, fc.array(step, { maxLength: 6 }), (json, steps) => {
    steps.reduce(checkStep, json)
  })
  fc.assert(property, { numRuns: repetitions({ always: 1000, all: 30_000 }) })
})
