// export --manifest: what comes out of a backup of a cluster, in which order, and what does not.
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { type Embedded, startEmbedded } from '../../../support/embedded.js'
import { run } from '../../framework/run.js'

const saved = path.join(import.meta.dirname, '../../../../fixtures/kubernetes/cluster.db')

let dir = ''
let server: Embedded
let etcd: Etcd
beforeAll(async () => {
  dir = await mkdtemp(path.join(tmpdir(), 'manifest-'))
  server = await startEmbedded({ storage: 'memory' })
  etcd = new Etcd(server.endpoint)
  for (const { key, ...object } of shop) {
    const [apiVersion = '', kind = ''] = object.type.split(' ')
    await etcd.put(`/registry/${key}`, JSON.stringify({ apiVersion, kind, ...object.rest }))
  }
})
afterAll(async () => {
  await etcd.close()
  await server[Symbol.asyncDispose]()
  await rm(dir, { recursive: true, force: true })
})

const metadata = (name: string, uid: string, more = {}) => ({
  metadata: { name, uid, namespace: 'shop', resourceVersion: '7', ...more },
})
const madeBy = (uid: string) => ({ ownerReferences: [{ uid, controller: true }] })

/** Custom resources and old clusters have JSON; the order here is that of the keys. */
const shop = [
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
  { key: 'pods/shop/web-1', type: 'v1 Pod', rest: metadata('web-1', '6', madeBy('7')) },
  {
    key: 'replicasets/shop/web',
    type: 'apps/v1 ReplicaSet',
    rest: metadata('web', '7', madeBy('4')),
  },
]

async function exported(...words: string[]) {
  const env = { ETCDCTL_ENDPOINTS: server.endpoint }
  const answer = await run(['export', '--manifest', ...words], { connection: 'real', env })
  const documents = [parseAllDocuments(answer.stdout.toString())].flat().map((one) => one.toJS())
  return { ...answer, documents }
}

test('one object of a backup, without what the server writes', async () => {
  const { code, stdout } = await exported('/registry/configmaps/default/hello', '--from', saved)
  expect(code).toBe(0)
  expect(stdout.toString()).toBe(
    'apiVersion: v1\ndata:\n  app.yaml: |\n    a: 1\n  greeting: Servus\nkind: ' +
      'ConfigMap\nmetadata:\n  name: hello\n  namespace: default\n',
  )
})

test('a namespace in an order that can be applied, without what controllers make', async () => {
  const { code, stderr, documents } = await exported('--namespace', 'shop')
  expect([code, stderr]).toEqual([
    0,
    '3 objects are omitted: Kubernetes recreates them from the other objects\n',
  ])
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

test('a file for each object, whose names are in that order', async () => {
  const folder = path.join(dir, 'shop')
  expect((await exported('--namespace', 'shop', '--to-dir', folder)).code).toBe(0)
  const names = await readdir(folder)
  expect(names.map((name) => name.replace(/^\d+-/, ''))).toEqual([
    ...['namespace-shop.yaml', 'configmap-shop-c.yaml', 'deployment-shop-web.yaml'],
    ...['gizmo-shop-one-2.yaml', 'gizmo-shop-one.yaml'],
  ])
  expect(await readFile(path.join(folder, names[0] ?? ''), 'utf8')).toContain('kind: Namespace')
  const again = await exported('--namespace', 'shop', '--to-dir', folder)
  expect(again.stderr).toContain('exists and is not empty')
})

test('two versions of one object, and one as large as etcd takes them', async () => {
  const home = { metadata: { name: 'large', namespace: 'big' } }
  const versions = ['autoscaling/v1', 'autoscaling/v2']
  for (const apiVersion of versions) {
    const object = { apiVersion, kind: 'HorizontalPodAutoscaler', ...home }
    await etcd.put(`/registry/${apiVersion}/big/large`, JSON.stringify(object))
  }
  const text = 'line\n'.repeat(240_000) // 1.5 MB as JSON
  const object = { apiVersion: 'v1', kind: 'ConfigMap', ...home, data: { text } }
  await etcd.put('/registry/configmaps/big/large', JSON.stringify(object))
  const { code, stderr, documents } = await exported('--namespace', 'big')
  expect([code, stderr]).toEqual([0, ''])
  expect(documents.map(({ apiVersion }) => apiVersion)).toEqual(['v1', ...versions])
  expect(documents[0].data.text).toBe(text)
})

test('what cannot be read is named, and the rest is there', async () => {
  await etcd.put('/registry/secrets/dark/a', 'k8s:enc:aescbc:v1:old:x')
  await etcd.put('/registry/configmaps/dark/b', '{"apiVersion":"v1","kind":"ConfigMap"}')
  const config = path.join(dir, 'enc.yaml')
  await writeFile(config, 'resources:\n- providers:\n  - identity: {}\n')
  const { code, stderr, documents } = await exported(
    ...['/registry/secrets', '--encryption-provider-config', config],
  )
  expect([code, documents]).toEqual([1, []])
  expect(stderr).toContain('/registry/secrets/dark/a: it is encrypted by aescbc with the key old')
  const none = await exported('/registry/nothing')
  expect([none.code, none.stderr]).toEqual([1, expect.stringContaining('no objects of Kubernetes')])
})
