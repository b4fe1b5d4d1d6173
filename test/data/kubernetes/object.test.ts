// Tests decoding stored Kubernetes objects: one of each kind, compared with the result of
// Kubernetes' own decoder, plus corrupt values and unknown kinds.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { isJsonObject, parseExactJson } from '../../../src/data/kubernetes/json.js'
import { toManifest } from '../../../src/data/kubernetes/manifest/manifest.js'
import { decodeKubernetesObject, isKubernetesObject } from '../../../src/data/kubernetes/object.js'
import { InvalidDataError, isInvalidData } from '../../../src/platform/operating-error.js'
import { repetitions } from '../../support/runner/repetitions.js'

interface Recorded {
  key: string
  value: string
  object: unknown
}

const fixture = path.join(import.meta.dirname, '../../../fixtures/kubernetes/objects.jsonl')
const lines = readFileSync(fixture, 'utf8').trimEnd().split('\n')

test('decodes every kind that Kubernetes can store', () => {
  expect(lines.length).toBe(175)
  for (const line of lines) {
    const { key, value } = JSON.parse(line) as Recorded
    // Parse losslessly, so that a number that JSON.parse would round cannot match a different one.
    const { object: expected } = parseExactJson(line) as unknown as Recorded
    const bytes = Buffer.from(value, 'base64')
    expect(isKubernetesObject(bytes), key).toBe(true)
    const { object, hasUnknownFields } = decodeKubernetesObject(bytes)
    expect([object, hasUnknownFields], key).toEqual([expected, false])
  }
})

/** Returns the paths at which `part` lacks a value of `whole` or has a different one. */
function missingPaths(whole: unknown, part: unknown, at: string): string[] {
  if (typeof whole !== 'object' || whole === null) return whole === part ? [] : [at]
  if (typeof part !== 'object' || part === null) return [at]
  return Object.entries(whole).flatMap(([name, value]) =>
    missingPaths(value, Reflect.get(part, name), Array.isArray(whole) ? at : `${at}.${name}`),
  )
}

test('a manifest omits only the fields that the API server writes', () => {
  const omitted = lines.flatMap((line) => {
    const { object } = decodeKubernetesObject(
      Buffer.from((JSON.parse(line) as Recorded).value, 'base64'),
    )
    if (!isJsonObject(object)) throw new Error(line)
    return missingPaths(object, toManifest(object), '')
  })
  const metadata = ['creationTimestamp', 'deletionGracePeriodSeconds']
    .concat('generation', 'managedFields', 'ownerReferences', 'resourceVersion', 'selfLink', 'uid')
    .map((name) => `.metadata.${name}`)
  const claim = ['.spec.claimRef.resourceVersion', '.spec.claimRef.uid']
  const pod = ['.spec.preemptionPolicy', '.spec.priority']
  expect([...new Set(omitted)].toSorted()).toEqual([...metadata, ...claim, ...pod, '.status'])
})

/** Encodes a protobuf message whose fields are strings or nested messages. */
const encodeMessage = (...fields: [number, string | Buffer][]): Buffer =>
  Buffer.concat(
    fields.flatMap(([number, content]) => {
      const bytes = Buffer.from(content)
      return [Buffer.of((number << 3) | 2, bytes.length), bytes]
    }),
  )
const encodeStored = (apiVersion: string, kind: string, raw: Buffer): Buffer =>
  Buffer.concat([
    Buffer.from('k8s\0'),
    encodeMessage([1, encodeMessage([1, apiVersion], [2, kind])], [2, raw]),
  ])

test('an unknown kind shows its metadata, and all other fields by number', () => {
  const raw = encodeMessage(
    [1, encodeMessage([1, 'a'], [3, 'default'])],
    [7, 'new'],
    [9, Buffer.of(8, 1)],
  )
  expect(decodeKubernetesObject(encodeStored('v9', 'Gizmo', raw))).toEqual({
    apiVersion: 'v9',
    kind: 'Gizmo',
    isUnknownKind: true,
    hasUnknownFields: true,
    object: {
      apiVersion: 'v9',
      kind: 'Gizmo',
      metadata: { name: 'a', namespace: 'default' },
      unknownFields: { 7: 'new', 9: { base64: 'CAE=' } },
    },
  })
})

test('an unknown field is shown by its number, so that changes to it are visible', () => {
  const raw = encodeMessage([1, encodeMessage([1, 'a'], [15, 'x'])], [14, 'y'], [14, 'z'])
  const { object, hasUnknownFields } = decodeKubernetesObject(encodeStored('v1', 'ConfigMap', raw))
  expect(hasUnknownFields).toBe(true)
  expect(object).toMatchObject({
    metadata: { name: 'a', unknownFields: { 15: 'x' } },
    unknownFields: { 14: ['y', 'z'] },
  })
})

test('an empty unknown field is ignored', () => {
  const raw = encodeMessage([1, encodeMessage([1, 'a'], [15, ''])])
  const { object, hasUnknownFields } = decodeKubernetesObject(encodeStored('v1', 'ConfigMap', raw))
  expect(hasUnknownFields).toBe(false)
  expect(object).toEqual({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a' } })
})

test('decodes a custom resource in CBOR', () => {
  // This encodes {"kind": "Gizmo", "spec": {"n": [1, -2, 1.5, true, null, 2^60], "b": bytes}} as
  // Kubernetes does, with strings as byte strings.
  const hex =
    'd9d9f7a2446b696e644547697a6d6f4473706563a2416e860121f93e00f5f61b10000000000000004162d6420001'
  const object = { kind: 'Gizmo', spec: { b: 'AAE=', n: [1, -2, 1.5, true, null, 2n ** 60n] } }
  expect(decodeKubernetesObject(Buffer.from(hex, 'hex'))).toMatchObject({ kind: 'Gizmo', object })
  for (let end = 3; end < hex.length / 2; end++) {
    expect(() => decodeKubernetesObject(Buffer.from(hex, 'hex').subarray(0, end))).toThrow(
      expect.toSatisfy(isInvalidData),
    )
  }
})

test('corrupt bytes produce an object or an InvalidDataError, and never hang', () => {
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
        expect(error).toBeInstanceOf(InvalidDataError)
      }
    }),
    { numRuns: repetitions({ always: 150, all: 500 }), seed: 1 },
  )
})
