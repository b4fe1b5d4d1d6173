// This story deletes a namespace with state, and restores it from the backup.
//
// Some of its objects are older than an admission rule, or have duplicates in a list.
import assert from 'node:assert/strict'
import { eventually } from '../../servers/cluster.js'
import type { ControlPlane } from '../control-plane.js'
import { codeBlocks, follow, followNotes } from '../manual.js'
import { byName, listObjects, readState } from '../objects.js'
import { deleteShop } from '../shop.js'

/** Returns the notes of the export. */
export async function drillNamespace(node: ControlPlane): Promise<string> {
  const before = await readState(node)
  await deleteShop(node)
  const [restore, wait] = codeBlocks('Restore a deleted namespace', 'sh')
  // kubectl exits with 1 because of the Deployment with duplicates, and applies the rest.
  const notes = await follow(node, restore, { mayFail: true })
  assert.deepEqual(notes.match(/^error.*?(?= \()/gim), [
    'Error from server: failed to create typed patch object',
  ])
  await followNotes(node, notes, /kubectl (patch|create|replace) /)
  await follow(node, wait)
  assert.deepEqual(await readState(node), before)
  await eventually("the StatefulSet's Pods", () => node.shell('kubectl get pod -n shop db-0 db-1'))
  assert.deepEqual(Object.keys(byName(await listObjects(node, 'jobs,pods'), () => true)), [
    'Pod db-0',
    'Pod db-1',
    'Pod tool',
  ])
  const [contents, claims] = [before.contents, before.claims].map(
    (group) => Object.keys(group).length,
  )
  console.log(
    `ok: ${contents} Secrets and ConfigMaps are identical, ` +
      `${claims} claims are Bound to their volumes, and no Job ran`,
  )
  return notes
}
