// Stored objects of Kubernetes: one of each kind, read as Kubernetes' own code reads it; and values
// that are damaged or of a kind that nobody knows.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { parseExactJson } from '../../../src/data/kubernetes/json.js'
import { isJsonObject, toManifest } from '../../../src/data/kubernetes/manifest.js'
import { decodeKubernetesObject, isKubernetesObject } from '../../../src/data/kubernetes/object.js'

interface Recorded {
  key: string
  value: string
  object: unknown
}

const fixture = path.join(import.meta.dirname, '../../../fixtures/kubernetes/objects.jsonl')
const lines = readFileSync(fixture, 'utf8').trimEnd().split('\n')

test('every kind that Kubernetes can store', () => {
  expect(lines.length).toBe(175)
  for (const line of lines) {
    const { key, value } = JSON.parse(line) as Recorded
    // Read exactly, so that a number that JSON.parse would round cannot pass for another.
    const { object: expected } = parseExactJson(line) as unknown as Recorded
    const bytes = Buffer.from(value, 'base64')
    expect(isKubernetesObject(bytes), key).toBe(true)
    const { object, hasUnknown } = decodeKubernetesObject(bytes)
    expect([object, hasUnknown], key).toEqual([expected, false])
  }
})

/** Where the second lacks something of the first, or has it otherwise. */
function lost(whole: unknown, part: unknown, at: string): string[] {
  if (typeof whole !== 'object' || whole === null) return whole === part ? [] : [at]
  if (typeof part !== 'object' || part === null) return [at]
  return Object.entries(whole).flatMap(([name, value]) =>
    lost(value, Reflect.get(part, name), Array.isArray(whole) ? at : `${at}.${name}`),
  )
}

test('a manifest loses nothing but what the server writes', () => {
  const found = lines.flatMap((line) => {
    const { object } = decodeKubernetesObject(
      Buffer.from((JSON.parse(line) as Recorded).value, 'base64'),
    )
    if (!isJsonObject(object)) throw new Error(line)
    return lost(object, toManifest(object), '')
  })
  const metadata = ['creationTimestamp', 'deletionGracePeriodSeconds']
    .concat('generation', 'managedFields', 'ownerReferences', 'resourceVersion', 'selfLink', 'uid')
    .map((name) => `.metadata.${name}`)
  const claim = ['.spec.claimRef.resourceVersion', '.spec.claimRef.uid']
  expect([...new Set(found)].toSorted()).toEqual([...metadata, ...claim, '.status'])
})

/** A message of fields with texts or messages. */
const message = (...fields: [number, string | Buffer][]): Buffer =>
  Buffer.concat(
    fields.flatMap(([number, content]) => {
      const bytes = Buffer.from(content)
      return [Buffer.of((number << 3) | 2, bytes.length), bytes]
    }),
  )
const stored = (apiVersion: string, kind: string, raw: Buffer): Buffer =>
  Buffer.concat([Buffer.from('k8s\0'), message([1, message([1, apiVersion], [2, kind])], [2, raw])])

test('a kind that the table lacks shows its metadata, and all else by number', () => {
  const raw = message([1, message([1, 'a'], [3, 'default'])], [7, 'new'], [9, Buffer.of(8, 1)])
  expect(decodeKubernetesObject(stored('v9', 'Gizmo', raw))).toEqual({
    apiVersion: 'v9',
    kind: 'Gizmo',
    hasUnknown: true,
    object: {
      apiVersion: 'v9',
      kind: 'Gizmo',
      metadata: { name: 'a', namespace: 'default' },
      unknownFields: { 7: 'new', 9: { base64: 'CAE=' } },
    },
  })
})

test('a field that the table lacks is there by its number, so that a change shows', () => {
  const raw = message([1, message([1, 'a'], [15, 'x'])], [14, 'y'], [14, 'z'])
  const { object, hasUnknown } = decodeKubernetesObject(stored('v1', 'ConfigMap', raw))
  expect(hasUnknown).toBe(true)
  expect(object).toMatchObject({
    metadata: { name: 'a', unknownFields: { 15: 'x' } },
    unknownFields: { 14: ['y', 'z'] },
  })
})

test('a custom resource in CBOR', () => {
  // {"kind": "Gizmo", "spec": {"n": [1, -2, 1.5, true, null, 2^60], "b": bytes}}, as Kubernetes
  // writes it: texts as byte strings.
  const hex =
    'd9d9f7a2446b696e644547697a6d6f4473706563a2416e860121f93e00f5f61b10000000000000004162d6420001'
  const object = { kind: 'Gizmo', spec: { b: 'AAE=', n: [1, -2, 1.5, true, null, 2n ** 60n] } }
  expect(decodeKubernetesObject(Buffer.from(hex, 'hex'))).toMatchObject({ kind: 'Gizmo', object })
  for (let end = 3; end < hex.length / 2; end++) {
    expect(() => decodeKubernetesObject(Buffer.from(hex, 'hex').subarray(0, end))).toThrow(
      RangeError,
    )
  }
})

test('damaged bytes end in a RangeError or an object, and never hang', () => {
  const whole = lines.map((line) => Buffer.from((JSON.parse(line) as Recorded).value, 'base64'))
  const damaged = fc.record({
    value: fc.constantFrom(...whole),
    at: fc.nat(),
    byte: fc.nat(255),
    cut: fc.nat(),
  })
  fc.assert(
    fc.property(damaged, ({ value, at, byte, cut }) => {
      const bytes = Buffer.from(value.subarray(0, 4 + (cut % value.length)))
      bytes[4 + (at % bytes.length)] = byte
      try {
        decodeKubernetesObject(bytes)
      } catch (error) {
        expect(error).toBeInstanceOf(RangeError)
      }
    }),
    { numRuns: 500, seed: 1 },
  )
})
