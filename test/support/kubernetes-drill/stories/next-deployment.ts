// This story deploys after a namespace was restored: with server-side apply, as Helm does, and
// with client-side apply.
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

const applyFlags = (node: ControlPlane, data: object) =>
  send(node, 'apply -n shop', [object('v1 ConfigMap', 'flags', { data })])

/** Deploys the first release. Call it before the namespace is deleted. */
export async function deployFirstRelease(node: ControlPlane): Promise<void> {
  await deploy(node, { image: 'api:1', env: [{ name: 'OBSOLETE', value: '1' }] })
  await applyFlags(node, { release: '1', obsolete: '1' })
  await node.shell(`kubectl patch -n shop configmap/flags -p '{"data":{"other":"writer"}}'`)
}

/** `notes` are those of the export that has restored the namespace. */
export async function drillNextDeployment(node: ControlPlane, notes: string): Promise<void> {
  await assert.rejects(deploy(node, { image: 'api:2' }), /conflict with "restore"/)
  await applyFlags(node, { release: '2' })
  const { data } = await getObject(node, '-n shop configmap/flags')
  assert.deepEqual(data, { release: '2', other: 'writer' })
  const [, revision] = /by release-tool .*\n.* --field-managers --from (\d+)/.exec(notes) ?? []
  const [restoreManagers] = codeBlocks('Deploy again after a restore', 'sh')
  await follow(node, restoreManagers?.replace(/--from \d+/, `--from ${revision}`))
  await followNotes(node, notes, /--field-managers/)
  await deploy(node, { image: 'api:2' })
  const spec = JSON.stringify((await getObject(node, '-n shop deployment/api')).spec)
  assert.match(spec, /api:2/)
  assert.doesNotMatch(spec, /OBSOLETE/)
  console.log('ok: both kinds of apply have changed one field and removed another')
}
