// This story deletes a namespace, and restores its objects from a snapshot file alone.
import assert from 'node:assert/strict'
import type { ControlPlane } from '../control-plane.js'
import { codeBlocks, follow, followNotes } from '../manual.js'
import { readState } from '../objects.js'
import { deleteShop } from '../shop.js'

export async function drillSnapshotFile(node: ControlPlane): Promise<void> {
  const before = await readState(node)
  await node.shell('tsctl snapshot save backup.db')
  await deleteShop(node)
  const [exportObjects, apply] = codeBlocks('Restore objects from a snapshot file', 'sh')
  const notes = await follow(node, exportObjects)
  // kubectl exits with 1 because of the Deployment with duplicates, and applies the rest.
  await follow(node, apply, { mayFail: true })
  await followNotes(node, notes, /kubectl (patch|create|replace) /)
  await follow(node, codeBlocks('Restore a deleted namespace', 'sh')[1])
  assert.deepEqual(await readState(node), before)
  console.log('ok: the objects from the snapshot file are identical')
}
