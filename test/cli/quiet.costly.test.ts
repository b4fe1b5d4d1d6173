// Tests that an ordinary successful command prints nothing on standard error, apart from an undo
// command or a progress line. A notice that always appears would hide the one that matters.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { stripVTControlCharacters } from 'node:util'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { type RunningCluster, startCluster } from '../../src/sdk/test-server/cluster.js'
import { type RunOptions, run } from '../support/cli/run.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { ignoreStalls } from '../support/clocks/stalls.js'
import { suiteDir } from '../support/disks/test-dirs.js'
import { repetitions } from '../support/runner/repetitions.js'
import { describeWithEtcd, startRealEtcd } from '../support/servers/real-etcd.js'
import { jsonObject } from '../support/values/kubernetes-objects.js'

ignoreStalls()

const kubernetesSnapshot = path.join(import.meta.dirname, '../../fixtures/kubernetes/cluster.db')

/** The commands run in this order. DIR stands for a temporary folder. */
const commands = [
  'put /app/name store',
  'put /app/session 1 --ttl 600',
  'del /app/session',
  'get /app/name',
  'get /app --prefix -w table',
  'watch /app/name --rev 1 --count 2',
  'txn --then "get /app/name"',
  'lease grant 600',
  'lease list',
  'lock job -- NODE --eval 0',
  'wait /app/name',
  'ls /app',
  'find /app --value store',
  'du /app',
  'history /app/name',
  'history /app/name --diff',
  'export /app',
  'export --manifest -n shop',
  'export --manifest -n shop --field-managers',
  'export --manifest -n default --from KUBERNETES',
  'export --manifest /registry/configmaps/old/settings --deleted',
  'history /registry/deployments/shop/web --decode --who',
  'import DIR/config.json --to-prefix /config --yes',
  'copy /app /copy --yes',
  'put /copy/name other',
  'diff /app --from 2',
  'rollback /app/name --from 2 --yes',
  'snapshot save DIR/snapshot.db',
  'snapshot status DIR/snapshot.db',
  'member list',
  'member list -w table',
  'endpoint status',
  'endpoint status --cluster',
  'endpoint health --cluster',
  'alarm list',
  'status',
  'doctor --timeout 30s',
  'doctor --from DIR/snapshot.db',
  'compaction --keep 1',
  'defrag --cluster',
  'user list',
  'version',
  'context list',
]

const lastApplied = { 'kubectl.kubernetes.io/last-applied-configuration': '{}' }
const owner = { apiVersion: 'apps/v1', kind: 'Deployment', uid: 'uid-web', controller: true }

/** What nearly every namespace has: applied objects, and those that Kubernetes has added. */
const kubernetesObjects = [
  ['deployments/shop/web', 'apps/v1 Deployment', { annotations: lastApplied }],
  ['replicasets/shop/web-1', 'apps/v1 ReplicaSet', { ownerReferences: [owner] }],
  ['configmaps/shop/kube-root-ca.crt', 'v1 ConfigMap', {}],
  ['serviceaccounts/shop/default', 'v1 ServiceAccount', {}],
  ['configmaps/old/settings', 'v1 ConfigMap', {}],
] as const

const managedFields = [{ manager: 'kubectl', operation: 'Update', time: '2026-01-02T14:05:00Z' }]

/** A progress line is redrawn in place, and begins with a spinner. */
const progressPattern = /[\u2800-\u28ff] [^\n\u2800-\u28ff]*(?=[\u2800-\u28ff]|undo: |$)/g

const noticesIn = (stderr: string): string =>
  stripVTControlCharacters(stderr)
    .replace(progressPattern, '')
    .replaceAll('\r', '')
    .replace(/^undo: .*\n/gm, '')

const outputs: [string, RunOptions][] = [
  ['in a terminal', { terminal: { columns: 120 } }],
  ['in a pipe', {}],
  ['with TSCTL_STRICT in a pipe', { env: { TSCTL_STRICT: '1' } }],
]

describe.each(outputs)('%s', (_name, output) => {
  const dir = suiteDir()
  let cluster: RunningCluster
  const tsctl = createTsctl({
    ...output,
    env: { XDG_CONFIG_HOME: dir, XDG_STATE_HOME: dir, ...output.env },
  })
  beforeAll(async () => {
    await writeFile(path.join(dir, 'config.json'), '{"port": 80, "features": {}}')
    cluster = await startCluster()
    await tsctl('context set dev --endpoints', cluster.members[0]?.endpoint ?? '')
    await tsctl('context use dev')
    await tsctl('put /app/name shop') // This is revision 2.
    for (const [location, type, fields] of kubernetesObjects) {
      const [, namespace, name = ''] = location.split('/')
      const metadata = { namespace, managedFields, ...fields }
      await tsctl('put', `/registry/${location}`, `${jsonObject(type, name, { metadata })}`)
    }
    await tsctl('del /registry/configmaps/old/settings')
  })
  afterAll(() => cluster[Symbol.asyncDispose]())

  // A terminal and --strict get more notices than a plain pipe does.
  const always = (output.terminal ?? output.env) ? commands : commands.slice(0, 9)
  test.each(repetitions({ always, all: commands }))('%s', async (command) => {
    const args = (command.match(/"[^"]*"|\S+/g) ?? []).map((arg) =>
      arg
        .replaceAll('"', '')
        .replace(/^DIR/, dir)
        .replace(/^NODE$/, process.execPath)
        .replace(/^KUBERNETES$/, kubernetesSnapshot),
    )
    const { code, stderr } = await tsctl(args)
    expect({ code, notices: noticesIn(stderr) }).toEqual({ code: 0, notices: '' })
  })
})

describeWithEtcd('on etcd', () => {
  test('doctor, in a terminal and in a pipe', async () => {
    await using etcd = await startRealEtcd({ flags: ['--unsafe-no-fsync'] })
    for (const [, output] of outputs) {
      const args = ['doctor', '--endpoints', etcd.endpoint, '--timeout', '30s']
      const { code, stderr } = await run(args, { ...output, connection: 'real' })
      expect({ code, notices: noticesIn(stderr) }).toEqual({ code: 0, notices: '' })
    }
  })
})
