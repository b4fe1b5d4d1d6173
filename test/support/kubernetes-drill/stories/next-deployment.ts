// This story deploys with server-side apply, as Helm does, after a namespace was restored.
import assert from 'node:assert/strict'
import type { ControlPlane } from '../control-plane.js'
import { codeBlocks, follow, followNotes } from '../manual.js'
import { getObject, object, send } from '../objects.js'

function deploy(node: ControlPlane, container: object) {
  const labels = { app: 'api' }
  const template = { metadata: { labels }, spec: { containers: [{ name: 'api', ...container }] } }
  const spec = { replicas: 0, selector: { matchLabels: labels }, template }
  const command = 'apply -n shop --server-side --field-manager release-tool'
  return send(node, command, [object('apps/v1 Deployment', 'api', { spec })])
}

/** Deploys the first release. Call it before the namespace is deleted. */
export const deployFirstRelease = (node: ControlPlane) =>
  deploy(node, { image: 'api:1', env: [{ name: 'OBSOLETE', value: '1' }] })

/** `notes` are those of the export that has restored the namespace. */
export async function drillNextDeployment(node: ControlPlane, notes: string): Promise<void> {
  await assert.rejects(deploy(node, { image: 'api:2' }), /conflict with "kubectl"/)
  const [, revision] = /by release-tool .*\n.* --field-managers --from (\d+)/.exec(notes) ?? []
  const [restoreManagers] = codeBlocks('Deploy again after a restore', 'sh')
  await follow(node, restoreManagers?.replace(/--from \d+/, `--from ${revision}`))
  await followNotes(node, notes, /--field-managers/)
  await deploy(node, { image: 'api:2' })
  const spec = JSON.stringify((await getObject(node, '-n shop deployment/api')).spec)
  assert.match(spec, /api:2/)
  assert.doesNotMatch(spec, /OBSOLETE/)
  console.log('ok: the earlier manager has changed one field and removed another')
}
