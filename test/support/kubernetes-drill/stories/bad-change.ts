// This story undoes a change in which another field manager has added to a Deployment.
import assert from 'node:assert/strict'
import { markMoment, waitForCompaction } from '../backup.js'
import type { ControlPlane } from '../control-plane.js'
import { codeBlocks, follow, followNotes } from '../manual.js'
import { getObject } from '../objects.js'

export async function drillBadChange(node: ControlPlane): Promise<void> {
  const readSpec = async () => (await getObject(node, '-n shop deployment/web')).spec
  await node.shell('kubectl create -n shop deployment web --image web:1 --replicas 0')
  const before = await readSpec()
  const moment = await markMoment()
  const containers = [
    {
      name: 'web',
      image: 'web:2',
      env: [{ name: 'DB_HOST', value: 'wrong' }],
      resources: { limits: { memory: '1Mi' } },
    },
    { name: 'sidecar', image: 'sidecar:1' },
  ]
  const patch = JSON.stringify({ spec: { template: { spec: { containers } } } })
  await node.shell(`kubectl patch -n shop deployment/web -p '${patch}'`)
  assert.notDeepEqual(await readSpec(), before)
  await waitForCompaction(node)
  const [undo] = codeBlocks('Undo a bad change', 'sh')
  const notes = await follow(node, undo?.replace('--from 20m', `--from ${moment}`))
  assert.deepEqual(await readSpec(), before)
  // The command that the export has printed must do the same.
  await node.shell(`kubectl patch -n shop deployment/web -p '${patch}'`)
  await followNotes(node, notes, /kubectl replace /)
  assert.deepEqual(await readSpec(), before)
  console.log('ok: the spec of the Deployment is identical')
}
