// This story deletes a CustomResourceDefinition whose objects own Secrets, a ConfigMap and a claim,
// and restores all of them from the backup.
import assert from 'node:assert/strict'
import { waitForCompaction } from '../backup.js'
import type { ControlPlane } from '../control-plane.js'
import { codeBlocks, follow, followNotes } from '../manual.js'
import { getObject, object, readState, send } from '../objects.js'

/** Creates a second Database, in another namespace and through the other version. */
async function createArchive(node: ControlPlane): Promise<void> {
  const database = object('example.com/v1beta1 Database', 'archive', { spec: { size: 3 } })
  await send(node, 'create -n default', [database])
  await node.shell(`kubectl patch -n default database/archive --subresource status \\
    --type merge -p '{"status":{"ready":true}}'`)
  const { uid } = (await getObject(node, '-n default database/archive')).metadata
  const ownerReferences = [{ apiVersion: 'example.com/v1', kind: 'Database', name: 'archive', uid }]
  const data = { password: 'bWFkZXVw' }
  await send(node, 'create -n default', [
    object('v1 Secret', 'archive', { data }, { ownerReferences }),
  ])
}

/** The restored objects of `shop` have no owner, so this does what their operator would do. */
async function adoptObjects(node: ControlPlane, names: string): Promise<void> {
  const { uid } = (await getObject(node, '-n shop database/orders')).metadata
  const owner = { apiVersion: 'example.com/v1', kind: 'Database', name: 'orders', uid }
  const patch = JSON.stringify({ metadata: { ownerReferences: [{ ...owner, controller: true }] } })
  await node.shell(`kubectl patch -n shop ${names} --type merge -p '${patch}'`)
}

export async function drillDefinition(node: ControlPlane): Promise<void> {
  const owned = 'secret/orders-credentials configmap/orders-tuning pvc/orders-1'
  await createArchive(node)
  await adoptObjects(node, owned)
  const readAll = async () => ({
    shop: await readState(node),
    definition: (await getObject(node, 'crd/databases.example.com')).spec,
    archive: (await getObject(node, '-n default database/archive')).spec,
    password: (await getObject(node, '-n default secret/archive')).data,
  })
  const before = await readAll()
  await node.shell(`kubectl delete crd/databases.example.com --timeout=1m
    kubectl wait -n shop ${owned} --for=delete --timeout=3m
    kubectl wait -n default secret/archive --for=delete --timeout=3m`)
  await waitForCompaction(node)
  const [definition, objects] = codeBlocks('Restore a deleted CustomResourceDefinition', 'sh')
  await follow(node, definition)
  await followNotes(node, await follow(node, objects), /kubectl patch /)
  await follow(node, codeBlocks('Restore a deleted namespace', 'sh')[1])
  assert.deepEqual(await readAll(), before)
  console.log('ok: the definition, its objects in two namespaces and what they owned are identical')
}
