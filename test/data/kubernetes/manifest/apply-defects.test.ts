// Tests which duplicates in lists make server-side apply reject a manifest.
import { expect, test } from 'vitest'
import type { JsonObject } from '../../../../src/data/kubernetes/json.js'
import { findApplyDefect } from '../../../../src/data/kubernetes/manifest/apply-defects.js'

const twice = [{ name: 'a' }, { name: 'a' }]
const container = (fields: JsonObject) => ({ spec: { initContainers: [fields] } })
const ports = (protocol: string) =>
  container({ ports: [{ containerPort: 53 }, { containerPort: 53, protocol }] })

test.each<[string, JsonObject, string | undefined]>([
  ['v1 Pod', container({ env: twice }), 'env has "a" twice'],
  ['v1 Pod', ports('TCP'), 'ports has "53/TCP" twice'],
  ['v1 Pod', ports('UDP'), undefined],
  [
    'v1 Pod',
    { spec: { containers: [{ env: [{ name: 'a' }] }, { env: [{ name: 'a' }] }] } },
    undefined,
  ],
  [
    'v1 Pod',
    { spec: { hostAliases: [{ ip: '::1' }, { ip: '::1' }] } },
    'hostAliases has "::1" twice',
  ],
  [
    'v1 Pod',
    { spec: { containers: [], imagePullSecrets: twice } },
    'imagePullSecrets has "a" twice',
  ],
  ['v1 ServiceAccount', { imagePullSecrets: twice }, undefined],
  ['v1 ServiceAccount', { secrets: twice }, 'secrets has "a" twice'],
  ['a.com/v1 Gizmo', { spec: { env: twice } }, undefined],
  ['a.com/v1 Gizmo', { metadata: { finalizers: ['a', 'a'] } }, 'finalizers has "a" twice'],
])('%s with %j', (type, fields, cause) => {
  const [apiVersion = '', kind = ''] = type.split(' ')
  expect(findApplyDefect({ apiVersion, kind, ...fields })?.cause).toBe(cause)
})
