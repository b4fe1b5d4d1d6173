// Tests what `export --manifest --deleted` does about objects that were deleted with or just before
// the selected ones.
import { expect, test } from 'vitest'
import { startSyntheticBackup } from '../../../../../support/backups/synthetic-backup.js'
import { testDir } from '../../../../../support/disks/test-dirs.js'
import { ownedBy, terminating, useKubernetesStore } from '../kubernetes-store.js'

const { exportManifest, put, putValue, remove, currentRevision, endpoint } = useKubernetesStore()

async function removeInOrder(...locations: string[]): Promise<void> {
  for (const location of locations) await remove(location)
}

/** Runs the export that follows the warning about earlier deletions. */
function runSuggestion(stderr: string) {
  const [, args = ''] = /the export lacks.*\n?.*?export --manifest (.*)/.exec(stderr) ?? []
  return exportManifest(...args.split(' '))
}

test('objects that were deleted before their namespace are named, with their export', async () => {
  await put('namespaces/a', 'v1 Namespace')
  await put('configmaps/a/settings', 'v1 ConfigMap')
  await put('deployments/a/web', 'apps/v1 Deployment')
  await put('replicasets/a/web-1', 'apps/v1 ReplicaSet', ownedBy('web', 'apps/v1 Deployment'))
  await put('secrets/a/kept', 'v1 Secret')
  await put('secrets/other/password', 'v1 Secret')
  await removeInOrder('secrets/other/password', 'configmaps/a/settings', 'deployments/a/web')
  await remove('replicasets/a/web-1')
  await put('namespaces/a', 'v1 Namespace', terminating)
  await removeInOrder('secrets/a/kept', 'namespaces/a')
  const { code, names, stderr } = await exportManifest('-n', 'a', '--deleted')
  expect([code, names]).toEqual([0, ['Namespace a', 'Secret kept']])
  expect(stderr).toContain(
    '2 objects deleted before the namespace (Deployment web, ConfigMap settings)',
  )
  expect((await runSuggestion(stderr)).names).toEqual([
    ...names,
    'ConfigMap settings',
    'Deployment web',
  ])
})

test('the warning says so if no moment has all of the objects', async () => {
  await put('namespaces/b', 'v1 Namespace')
  await put('configmaps/b/one', 'v1 ConfigMap')
  await put('configmaps/b/two', 'v1 ConfigMap')
  await removeInOrder('configmaps/b/one', 'configmaps/b/two')
  await put('configmaps/b/hook', 'v1 ConfigMap')
  await removeInOrder('configmaps/b/hook', 'namespaces/b')
  const { stderr } = await exportManifest('-n', 'b', '--deleted')
  expect(stderr).toMatch(/lacks 3 objects.*a state with 2 of them/)
  expect((await runSuggestion(stderr)).names).toEqual([
    'Namespace b',
    'ConfigMap one',
    'ConfigMap two',
  ])
})

test.each([
  [30, /lacks 2 objects/],
  [90, /lacks 1 object .*\(ConfigMap late\)/],
])('a backup shows whether a deletion %i minutes earlier counts', async (minutes, warning) => {
  const dir = testDir()
  const name = `n${minutes}`
  await put(`namespaces/${name}`, 'v1 Namespace')
  await put(`configmaps/${name}/early`, 'v1 ConfigMap')
  await put(`configmaps/${name}/late`, 'v1 ConfigMap')
  const backup = await startSyntheticBackup(dir, endpoint())
  await remove(`configmaps/${name}/early`)
  const earlyRevision = await currentRevision()
  await removeInOrder(`configmaps/${name}/late`, `namespaces/${name}`)
  const start = Date.UTC(2026, 0, 2)
  await backup.follow((revision) => start + (revision > earlyRevision ? minutes * 60_000 : 0))
  expect((await exportManifest('-n', name, '--deleted', '--from', dir)).stderr).toMatch(warning)
})

test('a deletion shortly before a restore of the cluster counts', async () => {
  const dir = testDir()
  const start = Date.UTC(2026, 0, 2)
  await put('namespaces/restored', 'v1 Namespace')
  await put('configmaps/restored/early', 'v1 ConfigMap')
  await (await startSyntheticBackup(dir, endpoint(), 'first')).follow(() => start)
  await remove('configmaps/restored/early')
  const backup = await startSyntheticBackup(dir, endpoint(), 'second')
  await remove('namespaces/restored')
  await backup.follow(() => start + 70 * 60_000)
  const { stderr } = await exportManifest('-n', 'restored', '--deleted', '--from', dir)
  expect(stderr).toMatch(/lacks 1 object .*\(ConfigMap early\)/)
})

test('objects that were deleted before their definition are named too', async () => {
  const definition = 'apiextensions.k8s.io/customresourcedefinitions/databases.example.com'
  const type = 'apiextensions.k8s.io/v1 CustomResourceDefinition'
  await put(definition, type, { metadata: { namespace: undefined } })
  await put('example.com/databases/c/orders', 'example.com/v1 Database')
  await put('secrets/c/password', 'v1 Secret', ownedBy('orders'))
  await removeInOrder('example.com/databases/c/orders', 'secrets/c/password', definition)
  const { stderr } = await exportManifest('--crd', 'databases.example.com', '--deleted')
  expect(stderr).toContain('1 object deleted before the definition (Database orders)')
  expect((await runSuggestion(stderr)).names.slice(1)).toEqual([
    'Secret password',
    'Database orders',
  ])
})

test.each(['background', 'foreground'])(
  'a StatefulSet deleted in the %s has its claims',
  async (ns) => {
    const claimType = 'v1 PersistentVolumeClaim'
    const owned = ownedBy(ns, 'apps/v1 StatefulSet')
    const set = `statefulsets/${ns}/${ns}`
    const others = ['data-0', 'unrelated'].map((name) => `persistentvolumeclaims/${ns}/${name}`)
    const [claim = '', unrelated = ''] = others
    await put(set, 'apps/v1 StatefulSet', ns === 'foreground' ? terminating : {})
    await put(claim, claimType, { ...owned, spec: { volumeName: 'pv-7' } })
    await put(unrelated, claimType)
    await put(`pods/${ns}/db-0`, 'v1 Pod', owned)
    const order = [set, ...others, `pods/${ns}/db-0`]
    await removeInOrder(...(ns === 'foreground' ? order.reverse() : order))
    const { code, names, stderr } = await exportManifest(`/registry/${set}`, '--deleted')
    expect([code, names]).toEqual([0, ['PersistentVolumeClaim data-0', `StatefulSet ${ns}`]])
    expect(stderr).toContain('patch pv pv-7')
  },
)

test('a dependent that was deleted before its owner is only named', async () => {
  await put('example.com/caches/d/main', 'example.com/v1 Cache')
  await put('secrets/d/old', 'v1 Secret', ownedBy('main', 'example.com/v1 Cache'))
  await removeInOrder('secrets/d/old', 'example.com/caches/d/main')
  const { names, stderr } = await exportManifest('/registry/example.com/caches/d/main', '--deleted')
  expect(names).toEqual(['Cache main'])
  expect((await runSuggestion(stderr)).names).toEqual(['Secret old'])
})

test('the exports of a namespace and of its key name each other', async () => {
  await put('namespaces/g', 'v1 Namespace')
  await put('secrets/g/password', 'v1 Secret')
  await put(
    'clusterroles/reader',
    'rbac.authorization.k8s.io/v1 ClusterRole',
    ownedBy('g', 'v1 Namespace'),
  )
  await put('namespaces/g', 'v1 Namespace', terminating)
  await removeInOrder('secrets/g/password', 'namespaces/g', 'clusterroles/reader')
  const { stderr } = await exportManifest('-n', 'g', '--deleted')
  expect(stderr).toContain('1 object that the namespace owned (ClusterRole reader)')
  const byKey = await runSuggestion(stderr)
  expect(byKey.names).toEqual(['Namespace g', 'ClusterRole reader'])
  expect((await runSuggestion(byKey.stderr)).names).toEqual(['Namespace g', 'Secret password'])
})

test('a claim that is Terminating is exported, and one lost by scaling down is named', async () => {
  const claimType = 'v1 PersistentVolumeClaim'
  const { metadata } = ownedBy('db', 'apps/v1 StatefulSet')
  await put('statefulsets/h/db', 'apps/v1 StatefulSet')
  await put('persistentvolumeclaims/h/data-db-0', claimType, {
    metadata: { ...metadata, ...terminating.metadata },
  })
  await put('persistentvolumeclaims/h/data-db-1', claimType, ownedBy('db-1', 'v1 Pod'))
  await put('persistentvolumeclaims/h/db-1-scratch', claimType, ownedBy('db-1', 'v1 Pod'))
  await put('persistentvolumeclaims/h/unrelated', claimType, terminating)
  await removeInOrder(
    'persistentvolumeclaims/h/data-db-1',
    'persistentvolumeclaims/h/db-1-scratch',
    'statefulsets/h/db',
  )
  const { names, stderr } = await exportManifest('/registry/statefulsets/h/db', '--deleted')
  expect(names).toEqual(['PersistentVolumeClaim data-db-0', 'StatefulSet db'])
  expect(stderr).not.toContain('scratch')
  expect((await runSuggestion(stderr)).names).toEqual(['PersistentVolumeClaim data-db-1'])
})

test('a Service has the Endpoints that were written for it', async () => {
  await put('services/specs/i/legacy', 'v1 Service')
  await put('services/endpoints/i/legacy', 'v1 Endpoints')
  await put('services/endpoints/i/other', 'v1 Endpoints')
  await removeInOrder(
    'services/specs/i/legacy',
    'services/endpoints/i/legacy',
    'services/endpoints/i/other',
  )
  const { names } = await exportManifest('/registry/services/specs/i/legacy', '--deleted')
  expect(names.toSorted()).toEqual(['Endpoints legacy', 'Service legacy'])
})

test('an encrypted object whose owner is not known causes a warning', async () => {
  await put('example.com/caches/e/main', 'example.com/v1 Cache')
  await putValue('/registry/secrets/e/password', 'k8s:enc:aescbc:v1:key1:0123456789abcdef')
  await removeInOrder('example.com/caches/e/main', 'secrets/e/password')
  const { stderr } = await exportManifest('/registry/example.com/caches/e/main', '--deleted')
  expect(stderr).toMatch(/may lack what these objects owned.*--encryption-provider-config/)
})

test.each([true, false])('a Job with manualSelector: %s', async (manualSelector) => {
  const labels = { 'job-name': 'import' }
  const spec = {
    manualSelector,
    selector: { matchLabels: labels },
    template: { metadata: { labels } },
  }
  await put('jobs/f/import', 'batch/v1 Job', { spec })
  const [job] = (await exportManifest('/registry/jobs/f/import')).documents
  const kept = [job.spec.selector?.matchLabels, job.spec.template.metadata?.labels?.['job-name']]
  expect(kept).toEqual(manualSelector ? [labels, 'import'] : [undefined, undefined])
})
