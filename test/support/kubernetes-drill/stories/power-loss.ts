// This story salvages the only member after a power loss, without using the backup.
//
// Only the meta page of etcd's last commit is on the disk, so etcd panics and `doctor` must fail.
import assert from 'node:assert/strict'
import { cpSync, readFileSync, writeFileSync } from 'node:fs'
import { shellQuote } from '../../../../src/cli/command-line/arguments/shell-quote.js'
import { readMetas, readTree } from '../../../simulation/salvage/bbolt-image.js'
import { currentRevision } from '../backup.js'
import type { ControlPlane } from '../control-plane.js'
import { codeBlocks, follow, followNotes } from '../manual.js'
import { type KubernetesObject, readState } from '../objects.js'

export async function drillPowerLoss(node: ControlPlane): Promise<void> {
  const [stop, startEtcd, start] = codeBlocks('Restore the whole cluster', 'sh')
  const state = await readState(node)
  const uids = await readAllUids(node)
  const revision = await currentRevision(node)
  const lastWrite = await node.shell('kubectl create configmap last-write -o json')
  uids.set(JSON.parse(lastWrite.stdout).metadata.uid, 'ConfigMap last-write')

  await node.losePower(async () => {
    const dataDir = node.relocate('/var/lib/etcd')
    // With --keep, this copy helps to investigate a failure.
    cpSync(dataDir, `${dataDir}.undamaged`, { recursive: true })
    loseLastCommit(`${dataDir}/member/snap/db`)
    await assertEtcdPanics(node)
    await follow(node, stop)
  })
  const plan = await node.shell(node.relocate('! tsctl doctor --from /var/lib/etcd'))
  const commands = plan.stdout.replace(/^ +/gm, '  ')
  await followNotes(node, commands, /snapshot (save|restore)/)
  await follow(node, startEtcd)
  await follow(node, start)

  // The previous restore was only seconds ago, and each second adds 10,000 to the start revision.
  assert((await currentRevision(node)) > revision + 10_000, 'the revision was not raised')
  await assert.rejects(node.shell(`tsctl get x --rev ${revision}`), /compacted/)
  // Deleting a namespace needs the controllers, so they have seen the salvaged objects by then.
  await node.shell('kubectl create namespace probe && kubectl delete namespace probe --timeout=3m')
  const served = await readAllUids(node)
  assert.deepEqual(
    [...uids].filter(([uid, name]) => served.get(uid) !== name),
    [],
  )
  assert.deepEqual(await readState(node), state)
  console.log(`ok: all ${uids.size} objects were salvaged with their uids`)
}

/** Returns the names of the stored objects of every kind and namespace, by uid. */
async function readAllUids(node: ControlPlane): Promise<Map<string, string>> {
  const kinds = '$(kubectl api-resources --verbs=list,delete -o name | paste -sd,)'
  const { stdout } = await node.shell(`kubectl get ${kinds} --all-namespaces -o json`)
  const items: KubernetesObject[] = JSON.parse(stdout).items
  return new Map(items.map(({ kind, metadata }) => [metadata.uid, `${kind} ${metadata.name}`]))
}

/** Zeroes the pages of the last commit, as if only its meta page had reached the disk. */
function loseLastCommit(file: string): void {
  const image = readFileSync(file)
  const [last, previous] = readMetas(image)
  const olderIds = new Set(readTree(image, previous).pages.map(({ id }) => id))
  for (const { id } of readTree(image, last).pages) {
    if (!olderIds.has(id)) image.fill(0, id * last.pageBytes, (id + 1) * last.pageBytes)
  }
  writeFileSync(file, image)
}

async function assertEtcdPanics(node: ControlPlane): Promise<void> {
  const manifest = readFileSync(node.relocate('/etc/kubernetes/manifests/etcd.yaml'), 'utf8')
  const command: string[] = JSON.parse(manifest).spec.containers[0].command
  const script = `exec ${command.map((arg) => shellQuote(arg)).join(' ')}`
  await assert.rejects(node.shell(script), { stderr: /^(panic|fatal error):/m })
}
