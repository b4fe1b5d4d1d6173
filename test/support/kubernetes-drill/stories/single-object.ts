// This story deletes one object, and restores it.
import assert from 'node:assert/strict'
import type { ControlPlane } from '../control-plane.js'
import { codeBlocks, follow } from '../manual.js'
import { readState } from '../objects.js'

export async function drillSingleObject(node: ControlPlane): Promise<void> {
  const before = await readState(node)
  await node.shell('kubectl delete configmap -n shop settings')
  await follow(node, codeBlocks('Restore single objects', 'sh')[0])
  assert.deepEqual(await readState(node), before)
  console.log('ok: the deleted ConfigMap is identical')
}
