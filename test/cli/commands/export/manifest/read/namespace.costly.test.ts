// Tests how `export --manifest` brings back a namespace with state: what it keeps and leaves out,
// what it says about volumes, and which moment --deleted chooses.
import { beforeAll, describe, expect, test } from 'vitest'
import { startSyntheticBackup } from '../../../../../support/backups/synthetic-backup.js'
import { run } from '../../../../../support/cli/run.js'
import { suiteDir } from '../../../../../support/disks/test-dirs.js'
import {
  encodeDataObject,
  protobufField,
} from '../../../../../support/values/kubernetes-objects.js'
import { ownedBy, terminating, useKubernetesStore } from '../kubernetes-store.js'

const { tsctl, exportManifest, currentRevision, put, putValue, remove, endpoint } =
  useKubernetesStore()
const dir = suiteDir()

const condition = (type: string, status = 'True') => ({
  status: { conditions: [{ type, status }] },
})

describe('the selection', () => {
  beforeAll(async () => {
    await put('databases/a/db', 'example.com/v1 Database')
    await put('secrets/a/password', 'v1 Secret', ownedBy('db'))
    await put('configmaps/a/tuning', 'v1 ConfigMap', ownedBy('db'))
    await put('persistentvolumeclaims/a/data', 'v1 PersistentVolumeClaim', ownedBy('db'))
    await put('pods/a/db-0', 'v1 Pod', ownedBy('db'))
    await put(
      'persistentvolumeclaims/a/db-0-tmp',
      'v1 PersistentVolumeClaim',
      ownedBy('db-0', 'v1 Pod'),
    )
    await put('jobs/a/done', 'batch/v1 Job', condition('Complete'))
    await put('jobs/a/failed', 'batch/v1 Job', condition('Failed'))
    await put('jobs/a/running', 'batch/v1 Job', condition('Complete', 'False'))
    await put('pods/a/once', 'v1 Pod', { status: { phase: 'Succeeded' } })
    await put('meetings/a/sale', 'example.com/v1 Event')
    await put('vacancies/a/cook', 'example.com/v1 Job', condition('Complete'))
  })

  test('keeps data that has an owner, and names what may not come back', async () => {
    const { code, names, stderr } = await exportManifest('-n', 'a')
    expect([code, names]).toEqual([
      0,
      [
        'Secret password',
        'ConfigMap tuning',
        'PersistentVolumeClaim data',
        'Job running',
        'Database db',
        'Event sale',
        'Job cook',
      ],
    ])
    expect(stderr).not.toContain('db-0-tmp')
    expect(stderr).toMatch(/an operator.*\n {2}Pod: db-0 \(owned by Database.example.com db\)\n/)
    expect(stderr).toContain(
      'run again (--all exports them):\n  Job.batch: done, failed\n  Pod: once\n',
    )
    expect(stderr).toContain('when you apply the export:\n  Job.batch: running\n')
  })

  test('has a finished Job only with --all or by its key, and then with a warning', async () => {
    const all = await exportManifest('-n', 'a', '--all')
    expect(all.names).toHaveLength(12)
    expect(all.stderr).toContain('when you apply the export:\n  Job.batch: done, failed, running\n')
    const one = await exportManifest('/registry/jobs/a/done')
    expect([one.names, one.stderr]).toEqual([['Job done'], expect.stringContaining('will run')])
  })
})

describe('a namespace in use', () => {
  let result: Awaited<ReturnType<typeof exportManifest>>
  const manifestOf = (name: string) => result.documents.find((one) => one.metadata.name === name)
  beforeAll(async () => {
    await put('resourcequotas/u/quota', 'v1 ResourceQuota')
    const status = { replicas: 2, updatedReplicas: 1 }
    await put('deployments/u/paused', 'apps/v1 Deployment', { spec: { paused: true }, status })
    await put(
      'replicasets/u/paused-1',
      'apps/v1 ReplicaSet',
      ownedBy('paused', 'apps/v1 Deployment'),
    )
    await put('pods/u/paused-1-a', 'v1 Pod', ownedBy('paused-1', 'apps/v1 ReplicaSet'))
    await put('statefulsets/u/canary', 'apps/v1 StatefulSet', { status })
    await put('statefulsets/u/steady', 'apps/v1 StatefulSet', {
      status: { ...status, replicas: 1 },
    })
    await put('pods/u/debugged', 'v1 Pod', {
      spec: { ephemeralContainers: [{ name: 'sh' }], priority: 0 },
    })
    await put('cronjobs/u/cron', 'batch/v1 CronJob')
    await put('jobs/u/cron-1', 'batch/v1 Job', ownedBy('cron', 'batch/v1 CronJob'))
    await put('jobs/u/cron-0', 'batch/v1 Job', {
      ...ownedBy('cron', 'batch/v1 CronJob'),
      ...condition('Complete'),
    })
    await put('secrets/u/token', 'v1 Secret', { type: 'kubernetes.io/service-account-token' })
    const finalizers = ['example.com/hold', 'orphan']
    await put('configmaps/u/held', 'v1 ConfigMap', {
      metadata: { ...terminating.metadata, finalizers },
    })
    for (const [name, subresource] of [['plain'], ['observed', 'status']]) {
      const managedFields = [{ subresource, fieldsV1: { 'f:status': {} } }]
      await put(`notes/u/${name}`, 'example.com/v1 Note', { metadata: { managedFields }, status })
    }
    await put('notes/u/child', 'example.com/v1 Note', ownedBy('plain'))
    result = await exportManifest('-n', 'u')
  })

  test('gets its quota after the objects that the quota could reject', () => {
    expect(result.names.at(-1)).toBe('ResourceQuota quota')
  })

  test('keeps the ReplicaSets of a paused Deployment, which would create none', () => {
    expect(result.names.filter((name) => name.includes('paused'))).toEqual([
      'ReplicaSet paused-1',
      'Deployment paused',
    ])
  })

  test('keeps the status of a custom resource only if it is not a subresource', () => {
    expect(manifestOf('plain')).toHaveProperty('status.replicas', 2)
    expect(manifestOf('observed')).not.toHaveProperty('status')
  })

  test('is not warned about the finished runs of a CronJob', () => {
    expect(`${result.names} ${result.stderr}`).not.toContain('cron-0')
  })

  test('loses what kubectl debug, kubectl delete and admission have added', () => {
    expect(manifestOf('debugged').spec).toEqual({})
    expect(manifestOf('held').metadata.finalizers).toEqual(['example.com/hold'])
  })

  test.each([
    /an operator manages them.*\n {2}Note.example.com: child \(/,
    /left out, although they had not finished.*\n {2}Job.batch: cron-1 \(/,
    /during a rollout.*\n {2}StatefulSet.apps: canary\n\S/,
    /objects were already Terminating.*\n {2}ConfigMap: held\n/,
    /without their service account token.*\n {2}Secret: token\n/,
  ])('is described by %s', (note) => {
    expect(result.stderr).toMatch(note)
  })
})

test('changes no contents, and removes only the fields that the schema lacks', async () => {
  const data = { bom: '\ufefffirst\nsecond\n', unknownFields: 'keep' }
  const extra = [protobufField(99, 'new')]
  await putValue(
    '/registry/configmaps/shop/c',
    encodeDataObject('ConfigMap', { name: 'c', data, extra }),
  )
  await put('gizmos/shop/g', 'example.com/v1 Gizmo', { spec: { unknownFields: 'keep' } })
  const { code, stderr, documents } = await exportManifest('-n', 'shop')
  expect([documents[0].data, documents[1].spec]).toEqual([data, { unknownFields: 'keep' }])
  expect(documents[0]).not.toHaveProperty('unknownFields')
  expect([code, stderr]).toEqual([1, expect.stringContaining('ConfigMap c: it has fields')])
})

test('names the objects that server-side apply rejects or changes', async () => {
  for (const [name, text] of Object.entries({ del: '\x7f', nel: '\x85', escape: '\x1b\u2028' })) {
    await put(`configmaps/text/${name}`, 'v1 ConfigMap', { data: { text } })
  }
  const { stderr } = await exportManifest('-n', 'text')
  expect(stderr).toMatch(
    /^.*rejects ConfigMap text\/del.*\n.*text\/del .*kubectl create.*\n.*will alter.*\n.*nel .*replace.*\n$/,
  )
})

describe('the volumes of a deleted namespace', () => {
  const putVolume = (name: string, policy: string, claimRef: object | undefined) =>
    put(`persistentvolumes/pv-${name}`, 'v1 PersistentVolume', {
      spec: { persistentVolumeReclaimPolicy: policy, claimRef },
    })
  const policies = {
    kept: 'Retain',
    gone: 'Delete',
    doomed: 'Delete',
    erased: 'Recycle',
    taken: 'Retain',
    freed: 'Retain',
    removed: 'Retain',
  }
  beforeAll(async () => {
    await put('namespaces/v', 'v1 Namespace')
    const annotations = {
      'pv.kubernetes.io/bind-completed': 'yes',
      'pv.kubernetes.io/bound-by-controller': 'yes',
      own: 'x',
    }
    for (const [name, policy] of Object.entries(policies)) {
      const fields = { metadata: { annotations }, spec: { volumeName: `pv-${name}` } }
      await put(`persistentvolumeclaims/v/${name}`, 'v1 PersistentVolumeClaim', fields)
      await putVolume(name, policy, { namespace: 'v', name, uid: `uid-${name}` })
    }
    await put('namespaces/v', 'v1 Namespace', terminating)
    await tsctl('del', '/registry/persistentvolumeclaims/v/', '--prefix')
    await remove('namespaces/v', 'persistentvolumes/pv-gone', 'persistentvolumes/pv-removed')
    await putVolume('erased', 'Recycle', undefined)
    await putVolume('taken', 'Retain', { namespace: 'other', name: 'c', uid: 'new' })
    await putVolume('freed', 'Retain', { namespace: 'v', name: 'freed' })
  })

  test('are each described by their present state', async () => {
    const { code, stderr, documents } = await exportManifest('-n', 'v', '--deleted')
    expect([code, documents[1].metadata.annotations]).toEqual([0, { own: 'x' }])
    const path = '"path":"/spec/claimRef/uid"'
    expect(stderr).toContain(
      `  kubectl patch pv pv-kept --type json -p '[{"op":"test",${path},"value":"uid-kept"},{"op":"remove",${path}}]'\n`,
    )
    expect(stderr).toContain('policy Delete has destroyed the volume pv-gone')
    expect(stderr).toContain('policy Recycle has destroyed the volume pv-erased')
    expect(stderr).toMatch(
      /pv-doomed .* about to be destroyed.*\n {2}kubectl patch pv pv-doomed .*Retain/,
    )
    expect(stderr).toContain('v/taken is now bound to other/c')
    expect(stderr).toContain('v/removed was deleted, but its storage may remain')
    expect(stderr).not.toMatch(/pv-freed|patch pv pv-(gone|erased|taken|removed)/)
  })

  test('are found for a single deleted claim too', async () => {
    const { stderr } = await exportManifest('/registry/persistentvolumeclaims/v/gone', '--deleted')
    expect(stderr).toContain('policy Delete has destroyed the volume pv-gone')
  })
})

describe('--deleted', () => {
  /** The last revision before the deletion of the namespace `d`. */
  let complete = 0
  beforeAll(async () => {
    const backup = await startSyntheticBackup(dir, endpoint())
    await put('namespaces/d', 'v1 Namespace')
    await put('configmaps/d/obsolete', 'v1 ConfigMap')
    await remove('configmaps/d/obsolete')
    await put('configmaps/d/c', 'v1 ConfigMap')
    await put('secrets/d/s', 'v1 Secret', { data: { a: 'b2xk' } })
    await put('secrets/d/s', 'v1 Secret', { data: { a: 'bmV3' } })
    complete = await currentRevision()
    await put('namespaces/d', 'v1 Namespace', terminating)
    await remove('secrets/d/s')
    await put('namespaces/d', 'v1 Namespace', { ...terminating, status: {} })
    await remove('configmaps/d/c')
    await remove('namespaces/d')
    await backup.follow((revision) =>
      new Date(2026, 0, 2, 14, 5, 10 * (revision - complete)).getTime(),
    )
  })
  const wholeNamespace = ['Namespace d', 'Secret s', 'ConfigMap c']

  test('chooses the last moment before the deletion began', async () => {
    const { code, names, documents, stderr } = await exportManifest('-n', 'd', '--deleted')
    expect([code, names, documents[1].data]).toEqual([0, wholeNamespace, { a: 'bmV3' }])
    expect(stderr).toMatch(/^the export lacks 1 object .*\(ConfigMap obsolete\).*\n$/)
  })

  test('is suggested for a moment during the deletion, where it still works', async () => {
    const from = ['--from', String(complete + 3)]
    for (const selector of [['-n', 'd'], ['/registry/configmaps/d/']]) {
      const { code, stderr } = await exportManifest(...selector, ...from)
      expect([code, stderr]).toEqual([
        0,
        expect.stringContaining(
          'may be missing; to export all of them, use --namespace d --deleted',
        ),
      ])
    }
    const { names, stderr } = await exportManifest('-n', 'd', '--deleted', ...from)
    expect([names, stderr]).toEqual([wholeNamespace, expect.stringContaining('still Terminating')])
  })

  test('is suggested, with the deletion, for what no longer exists', async () => {
    for (const [selector, message] of [
      ['-n=d', `the namespace d was deleted at revision ${complete + 1}; add --deleted`],
      [
        '/registry/secrets/d/s',
        `/registry/secrets/d/s was deleted at revision ${complete + 2}; --deleted`,
      ],
      [
        '/registry/configmaps/d',
        `were deleted, the last one at revision ${complete + 4}; --deleted`,
      ],
    ] as const) {
      const { code, stderr } = await exportManifest(selector)
      expect([code, stderr]).toEqual([1, expect.stringContaining(message)])
    }
  })

  test('exports the last states below a prefix, and --since limits them', async () => {
    const all = await exportManifest('/registry/configmaps/d', '--deleted')
    expect([all.names, all.stderr]).toEqual([
      ['ConfigMap c', 'ConfigMap obsolete'],
      expect.stringContaining('2 separate deletions'),
    ])
    const recent = await exportManifest(
      '/registry/configmaps/d',
      '--deleted',
      '--since',
      `${complete}`,
    )
    expect(recent.names).toEqual(['ConfigMap c'])
  })

  test('writes nothing if an object cannot be read', async () => {
    await put('namespaces/e', 'v1 Namespace')
    await putValue('/registry/secrets/e/s', 'k8s:enc:aescbc:v1:key1:x')
    await put('namespaces/e', 'v1 Namespace', terminating)
    const { code, names, stderr } = await exportManifest('-n', 'e', '--deleted')
    expect([code, names, stderr]).toEqual([
      1,
      [],
      expect.stringContaining('/secrets/e/s: it is encrypted'),
    ])
    const [, args = ''] = /objects anyway, run:\s.* export --manifest (.*)/.exec(stderr) ?? []
    expect(args).toMatch(/^-n e --from \d+$/)
    expect((await exportManifest(...args.split(' '))).names).toEqual(['Namespace e'])
  })

  test('explains --since and --from separately if a last state cannot be read', async () => {
    await putValue('/registry/secrets/f/old', 'k8s:enc:aescbc:v1:key1:x')
    await put('secrets/f/new', 'v1 Secret')
    await remove('secrets/f/old')
    const between = await currentRevision()
    await remove('secrets/f/new')
    const { code, names, stderr } = await exportManifest('/registry/secrets/f', '--deleted')
    expect([code, names]).toEqual([1, []])
    expect(stderr).toMatch(
      /add --since .* between the two deletions\n.* --deleted, and set --from /,
    )
    for (const flags of [
      ['--deleted', '--since', `${between + 1}`],
      ['--from', `${between}`],
    ]) {
      expect((await exportManifest('/registry/secrets/f', ...flags)).names).toEqual(['Secret new'])
    }
  })

  test('needs no key for an older version, or for a Secret with the name of the namespace', async () => {
    const encrypted = 'k8s:enc:aescbc:v1:retired:x'
    await putValue('/registry/namespaces/old', encrypted)
    await putValue('/registry/secrets/other/old', encrypted)
    await put('namespaces/old', 'v1 Namespace')
    await put('namespaces/old', 'v1 Namespace', terminating)
    await remove('namespaces/old')
    const { code, names } = await exportManifest('-n', 'old', '--deleted')
    expect([code, names]).toEqual([0, ['Namespace old']])
  })

  test('refuses a moment that an unreadable version of the namespace may follow', async () => {
    await put('namespaces/dark', 'v1 Namespace')
    await putValue('/registry/namespaces/dark', 'k8s:enc:aescbc:v1:retired:x')
    for (const step of [async () => {}, () => remove('namespaces/dark')]) {
      await step()
      const { code, stderr } = await exportManifest('-n', 'dark', '--deleted')
      expect([code, stderr]).toEqual([1, expect.stringMatching(/dark cannot be read.*retired/)])
    }
  })

  test('refuses a namespace that exists again', async () => {
    await put('namespaces/d', 'v1 Namespace')
    const { code, names, stderr } = await exportManifest('-n', 'd', '--deleted')
    await remove('namespaces/d')
    expect([code, names, stderr]).toEqual([
      1,
      [],
      expect.stringContaining(`--from to revision ${complete}\n`),
    ])
  })

  test('names the earlier deletion of a namespace that was deleted twice', async () => {
    await put('namespaces/twice', 'v1 Namespace')
    const first = await currentRevision()
    await remove('namespaces/twice')
    await put('namespaces/twice', 'v1 Namespace')
    await put('configmaps/twice/later', 'v1 ConfigMap')
    await remove('namespaces/twice')
    await remove('configmaps/twice/later')
    const { names, stderr } = await exportManifest('-n', 'twice', '--deleted')
    expect(names).toEqual(['Namespace twice', 'ConfigMap later'])
    expect(stderr).toMatch(new RegExp(`was also deleted earlier; .* revision ${first}\n$`))
  })

  test('names the key if it was not deleted', async () => {
    const { stderr } = await exportManifest('/registry/secrets/d/typo', '--deleted')
    expect(stderr).toContain('no deleted Kubernetes objects at or below /registry/secrets/d/typo')
  })

  test('needs a backup after a compaction', async () => {
    await tsctl('compaction', String(await currentRevision()))
    const refused = await exportManifest('-n', 'd', '--deleted')
    expect([refused.code, refused.stderr]).toEqual([
      1,
      expect.stringMatching(
        /cannot find the namespace d as it was before .* begins at revision \d/,
      ),
    ])
    const { names, stderr } = await exportManifest('-n', 'd', '--deleted', '--from', dir)
    expect([names, stderr]).toEqual([
      wholeNamespace,
      expect.stringContaining('(2026-01-02 14:05:10)'),
    ])
  })

  test.each([
    [['--deleted'], '--deleted needs --manifest'],
    [['--all'], '--all needs --manifest'],
    [['--crd', 'a.b'], '--crd needs --manifest'],
    [['--manifest', '--crd', 'a.b', '-n', 'd'], '--crd cannot be used with --namespace'],
    [['--manifest', '--field-managers', '--to-dir', 'd'], 'cannot be used with --to-dir'],
    [['--manifest', '--deleted'], 'needs --namespace, a key or a prefix'],
    [['--manifest', '--deleted', '-n', 'd', '--since', '5'], '--since cannot be used'],
  ])('rejects %j', async (args, message) => {
    const { code, stderr } = await run(['export', ...args])
    expect([code, stderr]).toEqual([128, expect.stringContaining(message)])
  })
})
