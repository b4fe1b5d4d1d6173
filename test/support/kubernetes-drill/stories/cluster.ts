// This story returns the whole cluster to the moment before a namespace was deleted.
import assert from 'node:assert/strict'
import { readCodeBlocks } from '../../code-blocks.js'
import { currentRevision, markMoment, waitForBackup } from '../backup.js'
import type { ControlPlane } from '../control-plane.js'
import { codeBlocks, follow } from '../manual.js'
import { byName, listObjects, readState } from '../objects.js'
import { deleteShop } from '../shop.js'

export async function drillCluster(node: ControlPlane): Promise<void> {
  const allKinds =
    'namespaces,secrets,configmaps,pvc,pv,statefulsets,controllerrevisions,pods,services,databases'
  const readUids = async () =>
    byName(await listObjects(node, allKinds), ({ metadata }) => metadata.uid)
  const before = { state: await readState(node), uids: await readUids() }
  const moment = await markMoment()
  await deleteShop(node)
  const [save, , restore] = readCodeBlocks(
    'docs/guides/disaster-recovery.md',
    'Restore the cluster from a backup',
    'sh',
  )
  const [stop, startEtcd, start] = codeBlocks('Restore the whole cluster', 'sh')
  // The steps share the shell variable REVISION.
  const steps = [save, stop, restore, startEtcd, start].join('')
  await follow(node, steps.replace('/backup/prod', `/var/backups/etcd/prod@${moment}`))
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
