// Tests `export --manifest`: which Kubernetes objects are exported from a cluster or its backup, in
// which order, and which are left out.
import { readdir, readFile, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { run } from '../../../support/cli/run.js'
import { suiteDir } from '../../../support/disks/test-dirs.js'
import { suiteResource } from '../../../support/runner/suite-resource.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

const snapshotFile = path.join(import.meta.dirname, '../../../../fixtures/kubernetes/cluster.db')

const dir = suiteDir()
const server = suiteServer()
const etcd = suiteResource(() => new Etcd(server.endpoint))
beforeAll(async () => {
  for (const { key, ...object } of shopObjects) {
    const [apiVersion = '', kind = ''] = object.type.split(' ')
    await etcd.put(`/registry/${key}`, JSON.stringify({ apiVersion, kind, ...object.rest }))
  }
})

const metadata = (name: string, uid: string, more = {}) => ({
  metadata: { name, uid, namespace: 'shop', resourceVersion: '7', ...more },
})
const ownedBy = (uid: string, kind: string) => ({
  ownerReferences: [{ apiVersion: 'apps/v1', kind, uid, controller: true }],
})

/**
 * Objects stored as JSON, as custom resources and old clusters are. They are listed in key order.
 */
const shopObjects = [
  { key: 'a.com/gizmos/shop/one', type: 'a.com/v1 Gizmo', rest: metadata('one', '1') },
  { key: 'b.com/gizmos/shop/one', type: 'b.com/v1 Gizmo', rest: metadata('one', '2') },
  {
    key: 'configmaps/shop/c',
    type: 'v1 ConfigMap',
    rest: { data: { a: '1.10' }, ...metadata('c', '3') },
  },
  { key: 'deployments/shop/web', type: 'apps/v1 Deployment', rest: metadata('web', '4') },
  { key: 'events/shop/e', type: 'v1 Event', rest: metadata('e', '5') },
  {
    key: 'namespaces/shop',
    type: 'v1 Namespace',
    rest: { metadata: { name: 'shop' }, status: {} },
  },
  {
    key: 'pods/other/shop',
    type: 'v1 Pod',
    rest: { metadata: { name: 'shop', namespace: 'other' } },
  },
  {
    key: 'pods/shop/web-1',
    type: 'v1 Pod',
    rest: metadata('web-1', '6', ownedBy('7', 'ReplicaSet')),
  },
  {
    key: 'replicasets/shop/web',
    type: 'apps/v1 ReplicaSet',
    rest: metadata('web', '7', ownedBy('4', 'Deployment')),
  },
]

async function exportManifest(...args: string[]) {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const result = await run(['export', '--manifest', ...args], { connection: 'real', env })
  const documents = [parseAllDocuments(result.stdout.toString())].flat().map((one) => one.toJS())
  return { ...result, documents }
}

test('exports one object from a backup without its server-managed fields', async () => {
  const { code, stdout } = await exportManifest(
    '/registry/configmaps/default/hello',
    '--from',
    snapshotFile,
  )
  expect(code).toBe(0)
  expect(stdout.toString()).toBe(
    'apiVersion: v1\ndata:\n  app.yaml: |\n    a: 1\n  greeting: Servus\nkind: ' +
      'ConfigMap\nmetadata:\n  name: hello\n  namespace: default\n',
  )
})

test('exports a namespace in apply order, without the objects that controllers create', async () => {
  const { code, stderr, documents } = await exportManifest('--namespace', 'shop')
  expect([code, stderr]).toEqual([0, ''])
  expect(documents.map(({ kind, metadata: { name } }) => `${kind} ${name}`)).toEqual([
    ...['Namespace shop', 'ConfigMap c', 'Deployment web', 'Gizmo one', 'Gizmo one'],
  ])
  expect(documents[1]).toEqual({
    apiVersion: 'v1',
    kind: 'ConfigMap',
    data: { a: '1.10' },
    metadata: { name: 'c', namespace: 'shop' },
  })
})

test('fails, and names --all, if Kubernetes creates all selected objects', async () => {
  for (const name of ['a', 'b']) {
    const event = { apiVersion: 'v1', kind: 'Event', metadata: { name, namespace: 'idle' } }
    await etcd.put(`/registry/events/idle/${name}`, JSON.stringify(event))
  }
  const { code, stderr } = await exportManifest('--namespace', 'idle')
  expect([code, stderr]).toEqual([1, expect.stringMatching(/all objects are left out.*--all/)])
})

test('--to-dir writes one file per object, with names that sort in apply order', async () => {
  const folder = path.join(dir, 'shop')
  expect((await exportManifest('--namespace', 'shop', '--to-dir', folder)).code).toBe(0)
  const names = await readdir(folder)
  expect(names.map((name) => name.replace(/^\d+-/, ''))).toEqual([
    ...['namespace-shop.yaml', 'configmap-shop-c.yaml', 'deployment-shop-web.yaml'],
    ...['gizmo-shop-one-2.yaml', 'gizmo-shop-one.yaml'],
  ])
  expect(await readFile(path.join(folder, names[0] ?? ''), 'utf8')).toContain('kind: Namespace')
  const again = await exportManifest('--namespace', 'shop', '--to-dir', folder)
  expect(again.stderr).toContain('exists and is not empty')
})

test('exports two API versions of one object, and an object at the size limit of etcd', async () => {
  const home = { metadata: { name: 'large', namespace: 'big' } }
  const versions = ['autoscaling/v1', 'autoscaling/v2']
  for (const apiVersion of versions) {
    const object = { apiVersion, kind: 'HorizontalPodAutoscaler', ...home }
    await etcd.put(`/registry/${apiVersion}/big/large`, JSON.stringify(object))
  }
  const text = 'line\n'.repeat(240_000) // This is 1.5 MB as JSON.
  const object = { apiVersion: 'v1', kind: 'ConfigMap', ...home, data: { text } }
  await etcd.put('/registry/configmaps/big/large', JSON.stringify(object))
  const { code, stderr, documents } = await exportManifest('--namespace', 'big')
  expect([code, stderr]).toEqual([0, ''])
  expect(documents.map(({ apiVersion }) => apiVersion)).toEqual(['v1', ...versions])
  expect(documents[0].data.text).toBe(text)
})

test('names an object that cannot be decrypted, and fails if there are no objects', async () => {
  await etcd.put('/registry/secrets/dark/a', 'k8s:enc:aescbc:v1:old:x')
  await etcd.put('/registry/configmaps/dark/b', '{"apiVersion":"v1","kind":"ConfigMap"}')
  const config = path.join(dir, 'enc.yaml')
  await writeFile(config, 'resources:\n- providers:\n  - identity: {}\n')
  const { code, stderr, documents } = await exportManifest(
    ...['/registry/secrets', '--encryption-provider-config', config],
  )
  expect([code, documents]).toEqual([1, []])
  expect(stderr).toContain('/registry/secrets/dark/a: it is encrypted by aescbc with the key "old"')
  expect(stderr).toContain('Error: 1 object is unreadable and not exported (see above)')
  const none = await exportManifest('/registry/nothing')
  expect([none.code, none.stderr]).toEqual([1, expect.stringContaining('no Kubernetes objects')])
})
