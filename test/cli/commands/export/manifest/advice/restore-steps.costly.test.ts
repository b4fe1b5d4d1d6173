// Tests what `export --manifest` gives an operator besides the objects: the command for each one,
// the list of what is left out, the field managers, and an order that admission rules accept.
import { mkdtemp, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { beforeAll, describe, expect, test } from 'vitest'
import { startSyntheticBackup } from '../../../../../support/backups/synthetic-backup.js'
import { run } from '../../../../../support/cli/run.js'
import { suiteDir } from '../../../../../support/disks/test-dirs.js'
import { ownedBy, terminating, useKubernetesStore } from '../kubernetes-store.js'

const { tsctl, exportManifest, currentRevision, put, remove, endpoint } = useKubernetesStore()
const dir = suiteDir()

const apply = 'kubectl apply --server-side --field-manager restore -f -'

const commandsOf = (stderr: string): string[] =>
  [...stderr.matchAll(/^ {2}tsctl .*export --manifest (.*)/gm)].map(([, rest = '']) => rest)

describe('an earlier moment', () => {
  let revision = 0
  let backupDir = ''
  beforeAll(async () => {
    backupDir = await mkdtemp(path.join(dir, 'backup-'))
    const backup = await startSyntheticBackup(backupDir, endpoint())
    const counter = (n: string) => ({ annotations: { 'deployment.kubernetes.io/revision': n } })
    await put('deployments/a/same', 'apps/v1 Deployment', { metadata: counter('1') })
    await put('deployments/a/web', 'apps/v1 Deployment', { spec: { replicas: 1 } })
    await put('jobs/a/job', 'batch/v1 Job', { spec: { completions: 1 } })
    const managedFields = [{ manager: 'helm', operation: 'Apply' }]
    await put('configmaps/applied/app', 'v1 ConfigMap', { metadata: { managedFields } })
    for (const name of ['gone', 'held']) await put(`configmaps/a/${name}`, 'v1 ConfigMap')
    revision = await currentRevision()
    await put('deployments/a/same', 'apps/v1 Deployment', { metadata: counter('3'), status: {} })
    await put('deployments/a/web', 'apps/v1 Deployment', { spec: { replicas: 2 } })
    await put('jobs/a/job', 'batch/v1 Job', { spec: { completions: 2 } })
    await put('configmaps/a/held', 'v1 ConfigMap', terminating)
    await remove('configmaps/a/gone')
    await backup.follow((at) => new Date(2026, 0, 2, 14, 5, 10 * (at - revision)).getTime())
  })

  test('of a cluster gets the command that is right for each object', async () => {
    const { code, stderr } = await exportManifest('-n', 'a', '--from', `${revision}`)
    expect([code, commandsOf(stderr)]).toEqual([
      0,
      [
        `/registry/deployments/a/web --from ${revision} | kubectl replace -f -`,
        `/registry/jobs/a/job --from ${revision} | kubectl replace --force -f -`,
        `/registry/configmaps/a/gone --from ${revision} | ${apply}`,
      ],
    ])
    expect(stderr).toContain(`  tsctl --endpoints ${endpoint()} export`)
    expect(stderr).not.toContain('unchanged')
    expect(stderr).toMatch(/still being deleted.*\n {2}ConfigMap: held\n/)
  })

  test('of a cluster is reported if nothing has changed since', async () => {
    const { stderr } = await exportManifest('/registry/deployments/a/same', '--from', `${revision}`)
    expect(stderr).toBe('1 object is unchanged in the cluster\n')
  })

  test('of a cluster is applied from the folder of --to-dir', async () => {
    const folder = path.join(dir, 'a')
    const args = ['/registry/configmaps/a/gone', '--from', `${revision}`, '--to-dir', folder]
    expect((await tsctl('export', '--manifest', ...args)).stderr).toContain(
      `restore -f ${folder}\n`,
    )
  })

  test('of a file gets only its own steps, with a revision for the time and no cluster', async () => {
    // `run` fails the test if the command connects.
    const from = `${backupDir}@2026-01-02 14:05:05`
    const { code, stderr } = await run(['export', '--manifest', '-n', 'applied', '--from', from])
    expect([code, commandsOf(stderr)]).toEqual([
      0,
      [`-n applied --field-managers --from ${backupDir}@${revision} | sh`],
    ])
  })

  test('of an export has no revision', async () => {
    const file = path.join(dir, 'keys.jsonl')
    await writeFile(file, (await tsctl('export', '/registry')).stdout)
    const { stderr } = await run(['export', '--manifest', '-n', 'applied', '--from', file])
    expect(stderr).toContain(`--from ${file} | sh\n`)
  })
})

test('names the earlier appliers, and --field-managers returns their fields', async () => {
  const helm = { manager: 'helm', operation: 'Apply', fieldsV1: { 'f:spec': {} } }
  const scaler = { manager: 'scaler', operation: 'Update' }
  const observer = { manager: 'observer', operation: 'Apply', subresource: 'status' }
  const managed = (...managedFields: object[]) => ({ metadata: { managedFields } })
  await put('deployments/m/web', 'apps/v1 Deployment', managed(helm, scaler, observer))
  await put('deployments/m/plain', 'apps/v1 Deployment', managed(scaler))
  await remove('deployments/m/web', 'deployments/m/plain')
  const revision = await currentRevision()
  const { stderr, documents } = await exportManifest('/registry/deployments/m', '--deleted')
  expect(JSON.stringify(documents)).not.toContain('managedFields')
  expect(stderr).toContain('apply by helm can fail with a conflict')
  const args = `/registry/deployments/m --deleted --field-managers --from ${revision}`
  expect(commandsOf(stderr).at(-1)).toBe(`${args} | sh`)
  await put('deployments/m/web', 'apps/v1 Deployment')
  const patch = JSON.stringify(managed(helm, scaler))
  expect((await tsctl('export', '--manifest', ...args.split(' '))).stdout).toBe(
    `failed=0\nprintf %s '${patch}' | kubectl patch Deployment.apps/web -n m --type merge ` +
      '--patch-file /dev/stdin || failed=1\n[ $failed = 0 ]\n',
  )
})

test('protects the annotation of client-side apply from apply and from replace', async () => {
  const annotations = { 'kubectl.kubernetes.io/last-applied-configuration': '{}' }
  await put('configmaps/l/app', 'v1 ConfigMap', { metadata: { annotations } })
  const args = ['/registry/configmaps/l/app', '--from', `${await currentRevision()}`]
  await remove('configmaps/l/app')
  const { stderr } = await exportManifest(...args)
  expect(stderr).toMatch(
    /1 object is managed with client-side `kubectl apply`.*--field-manager restore/,
  )
  expect(commandsOf(stderr)).toEqual([`${args.join(' ')} | ${apply}`])
  await put('configmaps/l/app', 'v1 ConfigMap')
  expect(commandsOf((await exportManifest(...args)).stderr).at(-1)).toMatch(/-managers .*\| sh$/)
  const { stdout } = await tsctl('export', '--manifest', ...args, '--field-managers')
  expect(stdout).toContain(JSON.stringify(annotations))
})

test('reports changed owners, and patches in those that still exist', async () => {
  const owned = (...names: string[]) => ({
    ownerReferences: names.map((name) => ({ kind: 'Database', name, uid: `uid-${name}` })),
  })
  const putMap = (name: string, metadata = {}) =>
    put(`configmaps/w/${name}`, 'v1 ConfigMap', { metadata })
  await put('example.com/databases/w/db', 'example.com/v1 Database')
  await put('example.com/databases/w/old', 'example.com/v1 Database', { metadata: { uid: 'new' } })
  await putMap('added')
  await putMap('deleted', owned('old'))
  await putMap('lost', owned('db'))
  await putMap('same', owned('db'))
  await putMap('adopted', owned('old'))
  const from = `${await currentRevision()}`
  await putMap('added', { ...owned('db'), finalizers: ['cleanup'] })
  await putMap('lost')
  await putMap('adopted', { ownerReferences: [{ kind: 'Database', name: 'old', uid: 'new' }] })
  await remove('configmaps/w/deleted')
  const { stderr, documents } = await exportManifest('/registry/configmaps/w', '--from', from)
  expect(JSON.stringify(documents)).not.toContain('ownerReferences')
  expect(stderr).toMatch(
    /without ownerReferences.*\n {2}ConfigMap: deleted \(owned by Database\)\n\S/,
  )
  expect(stderr).not.toMatch(/configmaps\/w\/(same|adopted)/)
  expect(stderr).toContain(
    'also removes the metadata that was added to them after the exported moment:\n' +
      '  ConfigMap: added (would lose owner Database db, finalizer cleanup)\n',
  )
  expect(stderr).toContain(
    'removed from the ownerReferences of these objects since the exported moment:\n' +
      '  ConfigMap: lost (was owned by Database db)\n',
  )
  const patch = JSON.stringify({ metadata: owned('db') })
  expect(stderr.match(/kubectl patch .*/g)).toEqual([
    `kubectl patch ConfigMap/lost -n w --type merge -p '${patch}'`,
  ])
})

test('warns about a new token and a lost status only for objects that are created', async () => {
  const token = { type: 'kubernetes.io/service-account-token' }
  await put('secrets/t/token', 'v1 Secret', token)
  await put('example.com/databases/t/db', 'example.com/v1 Database', { status: { id: 1 } })
  const args = ['-n', 't', '--from', `${await currentRevision()}`]
  await put('secrets/t/token', 'v1 Secret', { ...token, metadata: { labels: { a: 'b' } } })
  await remove('example.com/databases/t/db')
  const { stderr } = await exportManifest(...args)
  expect(stderr).not.toContain('without their service account token')
  expect(stderr).toMatch(/without their status.*\n {2}Database.example.com: db\n/)
})

test('leaves out only what something creates again, and lists all of it', async () => {
  await put('gateways/o/edge', 'gateway.networking.k8s.io/v1 Gateway')
  await put(
    'services/o/edge-1',
    'v1 Service',
    ownedBy('edge', 'gateway.networking.k8s.io/v1 Gateway'),
  )
  await put('services/o/outside', 'v1 Service')
  for (const name of ['staff', ...'123456']) {
    const manager = name === 'staff' ? name : 'endpointslice-controller.k8s.io'
    const labels = { 'endpointslice.kubernetes.io/managed-by': manager }
    const metadata = { ...ownedBy('outside', 'v1 Service').metadata, labels }
    await put(`endpointslices/o/${name}`, 'discovery.k8s.io/v1 EndpointSlice', { metadata })
  }
  const { names, stderr } = await exportManifest('-n', 'o')
  expect(names).toEqual(['Service outside', 'EndpointSlice staff', 'Gateway edge'])
  expect(stderr).toMatch(/an operator.*\n {2}Service: edge-1 \(owned by Gateway\S+ edge\)/)
  expect(stderr).not.toContain('EndpointSlice.discovery.k8s.io: 1')
  const { stdout } = await tsctl('export', '--manifest', '-n', 'o', '--list-left-out')
  expect(stdout.split('\n').slice(5)).toEqual([
    'EndpointSlice.discovery.k8s.io\to/6\tkubernetes\tService/outside',
    'Service\to/edge-1\toperator\tGateway.gateway.networking.k8s.io/edge',
    '',
  ])
})

test('writes each admission rule after the objects that it could reject', async () => {
  const label = 'pod-security.kubernetes.io/enforce'
  await put('namespaces/r', 'v1 Namespace', { metadata: { labels: { [label]: 'restricted' } } })
  const types = [
    'v1 PersistentVolumeClaim',
    'v1 Pod',
    'v1 LimitRange',
    'apps/v1 Deployment',
    'example.com/v1 Database',
    'kyverno.io/v1 Policy',
    'admissionregistration.k8s.io/v1 ValidatingAdmissionPolicy',
    'admissionregistration.k8s.io/v1 ValidatingAdmissionPolicyBinding',
  ]
  for (const [index, type] of types.entries()) await put(`kind${9 - index}/r/x`, type)
  const { documents, stderr } = await exportManifest('-n', 'r')
  const kinds = types.map((type) => type.split(' ')[1])
  expect(documents.map(({ kind, metadata }) => metadata.labels?.[label] ?? kind)).toEqual([
    ...['privileged', ...kinds.slice(0, 3), 'restricted', ...kinds.slice(3)],
  ])
  expect(stderr).toMatch(/exported twice.*\n {2}Namespace: r\n/)
})

test('converts a beta version only if the APIServices show that it is not served', async () => {
  const key = 'volumeattributesclasses/fast'
  await put(key, 'storage.k8s.io/v1beta1 VolumeAttributesClass')
  await put('podsecuritypolicy/old', 'policy/v1beta1 PodSecurityPolicy')
  const services = 'apiregistration.k8s.io/apiservices'
  for (const name of ['v1.', 'v1.storage.k8s.io', 'v1beta1.storage.k8s.io']) {
    await put(`${services}/${name}`, 'apiregistration.k8s.io/v1 APIService')
  }
  const served = await exportManifest(`/registry/${key}`)
  expect(served.stderr).toMatch(/alpha or beta version.*\n.*fast \(storage.k8s.io\/v1beta1\)/)
  await remove(`${services}/v1beta1.storage.k8s.io`)
  const converted = await exportManifest(`/registry/${key}`)
  expect(converted.documents[0].apiVersion).toBe('storage.k8s.io/v1')
  expect(converted.stderr).toBe('')
  const { code, stderr } = await exportManifest('/registry/podsecuritypolicy')
  expect([code, stderr]).toEqual([
    1,
    expect.stringContaining('old: it is stored as policy/v1beta1'),
  ])
  expect(stderr).toContain('Error: 1 object is exported, but may not be restored correctly')
})
