// This script follows docs/guides/kubernetes.md on a real control plane: it deletes a namespace
// with state and restores it after a compaction, and then restores the whole cluster. It needs a
// build, and on the PATH openssl, etcd, kube-apiserver, kube-controller-manager, kube-scheduler and
// kubectl.
//
//     npx tsx scripts/kubernetes-drill.ts [--keep]
//
// Everything listens on loopback and lives in a temporary folder, which --keep does not remove.
import '../test/support/aws-isolation.mjs'
import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { parseArgs } from 'node:util'
import { parse } from 'yaml'
import { eventually } from '../test/support/cluster.js'
import {
  type ControlPlane,
  startControlPlane,
} from '../test/support/kubernetes-drill/control-plane.js'
import { codeBlocks } from '../test/support/kubernetes-drill/manual.js'
import {
  createShop,
  type KubernetesObject,
  listObjects,
} from '../test/support/kubernetes-drill/shop.js'

const { values: flags } = parseArgs({ options: { keep: { type: 'boolean', default: false } } })
const backupSection = 'Run a continuous backup'

/** Runs commands of the manual, and shows them with their output. */
async function follow(node: ControlPlane, commands: string | undefined): Promise<string> {
  assert(commands !== undefined, 'the manual lacks a block that the drill expects')
  console.log(commands.trimEnd().replace(/^/gm, '  $ '))
  const { stdout, stderr } = await node.shell(node.relocate(commands))
  console.log(`${stderr}${stdout}`.trimEnd().replace(/^/gm, '    '))
  return stderr
}

/** Runs the command of the manual's Deployment as its Pod would, with the volumes' host paths. */
async function startBackupAgent(node: ControlPlane): Promise<void> {
  const [manifest = ''] = codeBlocks(backupSection, 'yaml')
  const { containers, volumes, nodeSelector } = parse(manifest).spec.template.spec
  const [{ command, env, volumeMounts }] = containers
  assert(command.includes('--keep-for'), 'the backup is never pruned')
  assert('kubernetes.io/hostname' in nodeSelector, 'the backup is not pinned to a node')
  const onHost = (text: string): string => {
    for (const { name, mountPath } of volumeMounts) {
      const { hostPath } = volumes.find((volume: { name: string }) => volume.name === name)
      if (text.startsWith(`${mountPath}/`))
        return node.relocate(text.replace(mountPath, hostPath.path))
    }
    return node.relocate(text)
  }
  const variables = env.map(({ name, value }: { name: string; value: string }) => [
    name,
    onHost(value),
  ])
  node.startProcess('backup', command.map(onHost), Object.fromEntries(variables))
  await waitForBackup(node)
}

async function currentRevision(node: ControlPlane): Promise<number> {
  return JSON.parse((await node.shell('tsctl get x -w json')).stdout).header.revision
}

/** Waits until the backup has everything that the cluster has now. */
async function waitForBackup(node: ControlPlane): Promise<void> {
  const source = node.relocate(`/var/backups/etcd/prod@${await currentRevision(node)}`)
  await eventually('the backup', () => node.shell(`tsctl get x --from ${source}`))
}

/** Deletes the namespace, and waits until the API server has compacted the deletion. */
async function deleteShop(node: ControlPlane): Promise<void> {
  await node.shell('kubectl delete namespace shop --timeout=3m')
  await node.shell("kubectl wait pv --all --for=jsonpath='{.status.phase}'=Released --timeout=1m")
  await waitForBackup(node)
  const isCompacted = `tsctl get x --rev ${await currentRevision(node)} 2>&1 | grep compacted`
  await eventually('a compaction', () => node.shell(`set +o pipefail; ${isCompacted}`))
}

const byName = (objects: KubernetesObject[], select: (object: KubernetesObject) => unknown) =>
  Object.fromEntries(
    objects.map((object) => [`${object.kind} ${object.metadata.name}`, select(object)]),
  )

/** Returns what must be the same after either restore. */
async function readState(node: ControlPlane) {
  const select = async (kinds: string, fields: (object: KubernetesObject) => unknown) =>
    byName(await listObjects(node, kinds), fields)
  return {
    contents: await select('secrets,configmaps', ({ type, data, binaryData }) =>
      createHash('sha256')
        .update(JSON.stringify([type, data, binaryData]))
        .digest('hex'),
    ),
    claims: await select('pvc', ({ spec, status }) => [spec?.volumeName, status?.phase]),
    volumes: await select('pv', ({ spec, status }) => [spec?.csi, status?.phase]),
    specs: await select('statefulsets,services,databases', ({ spec }) => spec),
  }
}

async function drillNamespace(node: ControlPlane): Promise<void> {
  const before = await readState(node)
  await deleteShop(node)
  const [restore, wait, replace] = codeBlocks('Restore a deleted namespace', 'sh')
  const notes = await follow(node, restore)
  await follow(node, notes.match(/kubectl patch .*/g)?.join('\n'))
  await follow(node, wait)
  assert.match(notes, /kubectl replace.*\n {2}ConfigMap: legacy\n/)
  const revision = /exporting revision (\d+)/.exec(notes)?.[1]
  await follow(node, replace?.replace(/--from \d+/, `--from ${revision}`))
  assert.deepEqual(await readState(node), before)
  await eventually("the StatefulSet's Pods", () => node.shell('kubectl get pod -n shop db-0 db-1'))
  assert.deepEqual(Object.keys(byName(await listObjects(node, 'jobs,pods'), () => true)), [
    'Pod db-0',
    'Pod db-1',
  ])
  const [contents, claims] = [before.contents, before.claims].map(
    (group) => Object.keys(group).length,
  )
  console.log(
    `ok: ${contents} Secrets and ConfigMaps are identical, ` +
      `${claims} claims are Bound to their volumes, and no Job ran`,
  )
}

async function drillSingleObject(node: ControlPlane): Promise<void> {
  const before = await readState(node)
  await node.shell('kubectl delete configmap -n shop settings')
  await follow(node, codeBlocks('Restore single objects', 'sh')[0])
  assert.deepEqual(await readState(node), before)
  console.log('ok: the deleted ConfigMap is identical')
}

async function drillCluster(node: ControlPlane): Promise<void> {
  const allKinds =
    'namespaces,secrets,configmaps,pvc,pv,statefulsets,controllerrevisions,pods,services,databases'
  const readUids = async () =>
    byName(await listObjects(node, allKinds), ({ metadata }) => metadata.uid)
  const before = { state: await readState(node), uids: await readUids() }
  // The manual's moment has whole seconds, and the backup samples the revision once a second.
  const moment = new Date(Date.now() + 3000).toISOString().replace(/\.\d+Z/, 'Z')
  await eventually(
    'the moment to pass',
    async () => Date.now() > Date.parse(moment) + 3000 || undefined,
  )
  await deleteShop(node)
  const [variables = '', ...steps] = codeBlocks('Restore the whole cluster', 'sh')
  const ownValues = {
    MOMENT: moment,
    NAME: 'node-1',
    PEER_URL: node.peerUrl,
    CLUSTER: `node-1=${node.peerUrl}`,
  }
  assert.deepEqual(variables.match(/^\w+(?==)/gm), Object.keys(ownValues))
  Object.assign(node.env, ownValues)
  for (const step of steps) await follow(node, step)
  assert((await currentRevision(node)) > 1_000_000_000, 'etcd does not serve the restored data')
  // A namespace is deleted only when the controllers are at work, so they have had their chance to
  // remove restored objects by then.
  await node.shell('kubectl create namespace probe && kubectl delete namespace probe --timeout=3m')
  assert.deepEqual({ state: await readState(node), uids: await readUids() }, before)
  await waitForBackup(node)
  console.log(
    `ok: all ${Object.keys(before.uids).length} objects are back with their uids, ` +
      'and the backup continues',
  )
}

async function checkManifests(node: ControlPlane): Promise<void> {
  for (const section of [backupSection, 'Save a daily snapshot', 'Run tsctl in a Pod']) {
    await node.shell('kubectl apply --dry-run=server -f -', codeBlocks(section, 'yaml')[0])
  }
}

await using node = await startControlPlane({ keepsFolder: flags.keep })
await follow(node, codeBlocks('Connect', 'sh')[0])
await startBackupAgent(node)
await createShop(node)
await checkManifests(node)
const secret = await node.shell('tsctl get /registry/secrets/shop/orders-credentials')
assert.match(secret.stdout, /k8s:enc:aescbc:/)
await drillNamespace(node)
await drillSingleObject(node)
await drillCluster(node)
