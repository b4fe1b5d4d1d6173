// Tests which command returns an existing object to its earlier manifest.
import { expect, test } from 'vitest'
import type { JsonObject } from '../../../../src/data/kubernetes/json.js'
import { toManifest } from '../../../../src/data/kubernetes/manifest/manifest.js'
import { chooseUndoMethod, recreateArgs } from '../../../../src/data/kubernetes/manifest/undo.js'

function choose(type: string, earlier: JsonObject, present: JsonObject) {
  const [apiVersion = '', kind = ''] = type.split(' ')
  const stored = { apiVersion, kind, ...present }
  const manifests = {
    earlier: toManifest({ apiVersion, kind, ...earlier }),
    present: toManifest(stored),
  }
  return chooseUndoMethod(manifests, stored)
}

const spec = (fields: JsonObject) => ({ spec: fields })
const pod = (container: JsonObject) => spec({ containers: [container] })
const definition = 'apiextensions.k8s.io/v1 CustomResourceDefinition'
const claim = 'v1 PersistentVolumeClaim'

test.each<[string, JsonObject, JsonObject, string]>([
  ['v1 Secret', { data: { a: '1' }, immutable: true }, { data: { a: '2' } }, 'replace'],
  ['v1 Secret', { data: { a: '1' } }, { data: { a: '2' }, immutable: true }, 'recreate'],
  ['v1 Service', spec({ clusterIP: '10.0.0.1' }), spec({ clusterIP: '10.0.0.2' }), 'recreate'],
  ['v1 Service', spec({ type: 'ExternalName' }), spec({ clusterIP: '10.0.0.2' }), 'replace'],
  ['rbac.authorization.k8s.io/v1 RoleBinding', { roleRef: 'a' }, { roleRef: 'b' }, 'recreate'],
  ['v1 Pod', pod({ image: 'a' }), pod({ image: 'b' }), 'replace'],
  ['v1 Pod', pod({ args: ['a'] }), pod({ args: ['b'] }), 'recreate'],
  ['example.com/v1 Pod', pod({ args: ['a'] }), pod({ args: ['b'] }), 'replace'],
  [claim, spec({ volumeName: 'a' }), spec({ volumeName: 'b' }), 'none'],
  [claim, spec({ volumeName: 'a' }), spec({}), 'replace'],
  ['v1 PersistentVolume', spec({ csi: { volumeHandle: 'a' } }), spec({ nfs: {} }), 'none'],
  ['v1 PersistentVolume', spec({ persistentVolumeReclaimPolicy: 'Retain' }), spec({}), 'replace'],
  [definition, spec({ scope: 'Cluster' }), spec({ scope: 'Namespaced' }), 'none'],
])('%s from %j and %j: %s', (type, earlier, present, kind) => {
  expect(choose(type, earlier, present).kind).toBe(kind)
})

test('a Pod with a debug container is not deleted to remove a label', () => {
  const present = { metadata: { labels: { a: 'b' } }, ...spec({ ephemeralContainers: [{}] }) }
  expect(choose('v1 Pod', spec({}), present)).toMatchObject({ metadata: { labels: { a: null } } })
})

test('a forced replacement keeps the claims that a StatefulSet owns', () => {
  expect(recreateArgs('StatefulSet.apps')).toContain('--cascade=orphan')
})
