// Tests which keys count as Kubernetes objects and as Secrets.
import { expect, test } from 'vitest'
import { belongsToKubernetes, isSecret } from '../../../src/data/kubernetes/recognize.js'
import { encodeDataObject, jsonObject } from '../../support/values/kubernetes-objects.js'

const encode = (kind: 'Secret' | 'ConfigMap') => encodeDataObject(kind, { name: 'a', data: {} })

const kindFirst = (apiVersion: string, metadata = {}) =>
  JSON.stringify({ kind: 'Pool', apiVersion, metadata: { name: 'a', uid: '1', ...metadata } })

test.each([
  ['/registry/secrets/n/a', 'text', true, true],
  ['/kubernetes.io/secrets/n/a', 'text', true, true],
  ['/registry/pods/n/a', 'text', true, false],
  ['/copy/a', encode('Secret'), true, true],
  ['/copy/a', encode('ConfigMap'), true, false],
  ['/copy/a', jsonObject('v1 Secret', 'a'), true, true],
  ['/copy/a', jsonObject('example.com/v1 Secret', 'a'), true, false],
  ['/other/secrets/n/a', 'k8s:enc:aescbc:v1:k:x', true, true],
  ['/other/configmaps/n/a', 'k8s:enc:aescbc:v1:k:x', true, false],
  ['/other/secrets/n/a', encode('Secret').subarray(0, -1), true, true],
  ['/manifests/a', '{"apiVersion":"v1","kind":"Secret","metadata":{"name":"a"}}', false, true],
  ['/calico/pools/a', kindFirst('projectcalico.org/v3'), false, false],
  ['/other/pools/a', kindFirst('example.com/v1', { managedFields: [] }), true, false],
  ['/other/pools/a', kindFirst('apiextensions.k8s.io/v1'), true, false],
  ['/app/secrets/a', '{"kind":"Secret"', false, false],
  ['/registry-mirror/a', 'text', false, false],
])('%s with value %#', (key, value, ...expected) => {
  const args = [Buffer.from(key), Buffer.from(value)] as const
  expect([belongsToKubernetes(...args), isSecret(...args)]).toEqual(expected)
})
