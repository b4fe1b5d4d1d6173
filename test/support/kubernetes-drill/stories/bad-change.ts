// This story undoes a change in which another field manager has added to a Deployment.
import assert from 'node:assert/strict'
import { markMoment, waitForCompaction } from '../backup.js'
import type { ControlPlane } from '../control-plane.js'
import { codeBlocks, follow, followNotes } from '../manual.js'
import { getObject, object, send } from '../objects.js'

/** Deploys with client-side apply, and leaves `replicas` to another writer. */
function deploy(node: ControlPlane, image: string) {
  const labels = { app: 'web' }
  const template = { metadata: { labels }, spec: { containers: [{ name: 'web', image }] } }
  const spec = { selector: { matchLabels: labels }, template }
  return send(node, 'apply -n shop', [object('apps/v1 Deployment', 'web', { spec })])
}

export async function drillBadChange(node: ControlPlane): Promise<void> {
  const readSpec = async () => (await getObject(node, '-n shop deployment/web')).spec
  await deploy(node, 'web:1')
  const { uid } = (await getObject(node, '-n shop configmap/settings')).metadata
  const ownerReferences = [{ apiVersion: 'v1', kind: 'ConfigMap', name: 'settings', uid }]
  const additions = JSON.stringify({ metadata: { ownerReferences }, spec: { replicas: 0 } })
  await node.shell(`kubectl patch -n shop deployment/web -p '${additions}'`)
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
  const notes = await follow(node, undo?.replaceAll('--from 1755', `--from ${moment}`))
  assert.deepEqual(await readSpec(), before)
  // The commands that the export has printed must do the same.
  await node.shell(`kubectl patch -n shop deployment/web -p '${patch}'`)
  await followNotes(node, notes, /kubectl (replace|patch) |--field-managers/)
  assert.deepEqual(await readSpec(), before)
  await deploy(node, 'web:3')
  const { metadata, spec } = await getObject(node, '-n shop deployment/web')
  assert.deepEqual([metadata.ownerReferences, spec?.replicas], [ownerReferences, 0])
  console.log('ok: the spec of the Deployment is identical, and it keeps its owner and replicas')
}
