// Tests `export --manifest --crd`, which restores a deleted CustomResourceDefinition with its
// objects and what they owned.
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import {
  ownedBy,
  terminating,
  useKubernetesStore,
} from '../../../cli/commands/export/manifest/kubernetes-store.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { jsonObject } from '../../../support/values/kubernetes-objects.js'

const { tsctl, exportManifest, currentRevision, put, putValue, remove } = useKubernetesStore()

const name = 'databases.example.com'
const definition = `apiextensions.k8s.io/customresourcedefinitions/${name}`
const encrypted = 'k8s:enc:aescbc:v1:retired:x'

function putDefinition(metadata = {}) {
  const validation = { openAPIV3Schema: { type: 'object' } }
  const spec = { validation, versions: [{ name: 'v1', served: true, storage: true }] }
  const type = 'apiextensions.k8s.io/v1beta1 CustomResourceDefinition'
  return putValue(`/registry/${definition}`, jsonObject(type, name, { spec, metadata }))
}

let complete = 0
beforeAll(async () => {
  const owners = (...names: string[]) => ({
    metadata: {
      ownerReferences: names.map((owner) => ({
        apiVersion: 'example.com/v1',
        kind: 'Database',
        name: owner,
        uid: `uid-${owner}`,
      })),
    },
  })
  const deleted = [
    ['example.com/databases/a/orders', 'example.com/v1 Database', {}],
    ['example.com/databases/b/replica', 'example.com/v1alpha1 Database', ownedBy('orders')],
    ['secrets/a/password', 'v1 Secret', owners('orders')],
    ['statefulsets/a/db', 'apps/v1 StatefulSet', ownedBy('orders')],
    [
      'persistentvolumeclaims/a/data',
      'v1 PersistentVolumeClaim',
      ownedBy('db', 'apps/v1 StatefulSet'),
    ],
    ['secrets/a/unrelated', 'v1 Secret', {}],
  ] as const
  await putDefinition()
  for (const [location, type, fields] of deleted) await put(location, type, fields)
  await put('configmaps/a/shared', 'v1 ConfigMap', owners('orders', 'elsewhere'))
  await put('configmaps/b/not-yet-collected', 'v1 ConfigMap', owners('replica'))
  await putValue('/registry/secrets/a/survivor', encrypted)
  await putValue('/registry/secrets/c/other-namespace', encrypted)
  complete = await currentRevision()
  const finalizers = ['customresourcecleanup.apiextensions.k8s.io']
  await putDefinition({ ...terminating.metadata, finalizers })
  await remove(definition, 'secrets/c/other-namespace', ...deleted.map(([location]) => location))
})

test('the deleted definition alone is a v1 manifest, and points to its objects', async () => {
  const { code, documents, stderr } = await exportManifest(`/registry/${definition}`, '--deleted')
  expect([code, documents[0].apiVersion, documents[0].metadata]).toEqual([
    0,
    'apiextensions.k8s.io/v1',
    { name },
  ])
  expect(stderr).toMatch(/kubectl wait crd\/databases.*\n.* --crd databases.example.com --deleted/)
  expect(stderr).toContain('add --encryption-provider-config')
})

test('the deleted objects alone come with a warning about what they owned', async () => {
  const { stderr } = await exportManifest('/registry/example.com/databases', '--deleted')
  expect(stderr).toMatch(/these resources may have owned.*--crd/)
})

test('exports the objects of all namespaces, after the data that they owned', async () => {
  const { code, names, documents, stderr } = await exportManifest('--crd', name, '--deleted')
  expect([code, names]).toEqual([
    0,
    [
      `CustomResourceDefinition ${name}`,
      'Secret password',
      'PersistentVolumeClaim data',
      'Database orders',
      'Database replica',
    ],
  ])
  expect(documents.at(-1).apiVersion).toBe('example.com/v1')
  expect(stderr).toMatch(/step 1: .*to revert.*step 2: .*to restore.*step 3: .*their CRD/s)
  expect(stderr).toContain('StatefulSet.apps: a/db (owned by Database.example.com orders)')
  expect(stderr).toContain(`not-yet-collected --from ${complete} | kubectl replace -f -`)
})

test('leaves out what has been created again, and offers to replace what differs', async () => {
  await putDefinition({ uid: 'new' })
  await put('secrets/a/password', 'v1 Secret', { data: { password: 'bmV3' } })
  const { code, names, stderr } = await exportManifest('--crd', name, '--deleted')
  expect([code, names]).toEqual([
    0,
    ['PersistentVolumeClaim data', 'Database orders', 'Database replica'],
  ])
  expect(stderr).toContain(`/registry/secrets/a/password --from ${complete} | kubectl replace`)
})

test('warns that nothing is left out if the source is a file', async () => {
  const dir = testDir()
  const file = path.join(dir, 'snapshot.db')
  await tsctl('snapshot', 'save', file)
  const { names, stderr } = await exportManifest('--crd', name, '--deleted', '--from', file)
  expect(names).toContain('Secret password')
  expect(stderr).toContain('not compared with a cluster, so it includes objects that exist')
})

test('writes nothing if a Secret that may have had an owner is gone and unreadable', async () => {
  const from = ['--from', String(await currentRevision())]
  await remove('secrets/a/survivor')
  const { code, names, stderr } = await exportManifest('--crd', name, '--deleted', ...from)
  expect([code, names, stderr]).toEqual([
    1,
    [],
    expect.stringContaining('survivor: it is encrypted'),
  ])
  expect(stderr).toContain(`--manifest --crd databases.example.com --from ${complete}\n`)
})

test('names a definition that does not exist', async () => {
  const { code, stderr } = await exportManifest('--crd', 'database')
  expect([code, stderr]).toEqual([1, expect.stringContaining('PLURAL.GROUP')])
})

const putNamedDefinition = (plural: string, fields = {}) =>
  put(
    `${definition.replace(name, `${plural}.ex.com`)}`,
    'apiextensions.k8s.io/v1 CustomResourceDefinition',
    fields,
  )

test('exports the contents of a namespace and a definition that an object owned', async () => {
  const owned = ownedBy('acme', 'ex.com/v1 Tenant')
  await putNamedDefinition('tenants')
  await putNamedDefinition('widgets', owned)
  await put('ex.com/tenants/acme', 'ex.com/v1 Tenant')
  await put('namespaces/team', 'v1 Namespace', owned)
  await put('secrets/team/data', 'v1 Secret')
  await put('clusterroles/team', 'rbac.authorization.k8s.io/v1 ClusterRole')
  await put('ex.com/widgets/elsewhere/widget', 'ex.com/v1 Widget')
  await put('configmaps/elsewhere/part', 'v1 ConfigMap', ownedBy('widget', 'ex.com/v1 Widget'))
  expect((await exportManifest('--crd', 'tenants.ex.com')).names).toEqual([
    'Namespace team',
    ...['CustomResourceDefinition tenants.ex.com', 'CustomResourceDefinition widgets.ex.com'],
    ...['Secret data', 'ConfigMap part', 'Tenant acme', 'Widget widget'],
  ])
})

test('says that a definition is still Terminating', async () => {
  await putNamedDefinition('stuck', terminating)
  const key = `/registry/${definition.replace(name, 'stuck.ex.com')}`
  expect((await exportManifest(key, '--deleted')).stderr).toContain(`${key} is still Terminating`)
})

// This test comes last, because it enables authentication.
test('a user needs permission only for the root that the cluster uses', async () => {
  await put('namespaces/gone', 'v1 Namespace')
  await remove('namespaces/gone')
  for (const command of [
    ...['user add root:secret', 'user grant-role root root', 'role add reader'],
    ...['role grant-permission reader read /registry/ --prefix', 'user add reader:secret'],
    ...['user grant-role reader reader', 'auth enable'],
  ]) {
    await tsctl(...command.split(' '))
  }
  const asReader = (...args: string[]) => exportManifest('--user', 'reader:secret', ...args)
  expect((await asReader('--crd', 'tenants.ex.com')).names).toContain('Tenant acme')
  expect((await asReader('-n', 'gone', '--deleted')).names).toEqual(['Namespace gone'])
  expect((await asReader('/other', '--crd', name)).stderr).toContain('no permission for /other/')
})
