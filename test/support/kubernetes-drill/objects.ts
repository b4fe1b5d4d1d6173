// This module builds, creates and reads Kubernetes objects for the stories of the drill.
import { createHash } from 'node:crypto'
import type { ControlPlane } from './control-plane.js'

export interface KubernetesObject {
  readonly kind: string
  readonly metadata: {
    readonly name: string
    readonly uid: string
    readonly labels?: object
    readonly ownerReferences?: readonly object[]
  }
  readonly spec?: Readonly<Record<string, unknown>>
  readonly status?: Readonly<Record<string, unknown>>
  readonly [field: string]: unknown
}

/** Lists the objects of `kinds`, separated by commas, that are in `shop` or in no namespace. */
export async function listObjects(node: ControlPlane, kinds: string): Promise<KubernetesObject[]> {
  return JSON.parse((await node.shell(`kubectl get ${kinds} -n shop -o json`)).stdout).items
}

export function object(
  type: string,
  name: string,
  fields: object = {},
  metadata: object = {},
): object {
  const [apiVersion, kind] = type.split(' ')
  return { apiVersion, kind, metadata: { name, ...metadata }, ...fields }
}

/** Sends `items` to a kubectl command such as `create -n shop`. */
export const send = (node: ControlPlane, command: string, items: readonly object[]) =>
  node.shell(`kubectl ${command} -f -`, JSON.stringify({ apiVersion: 'v1', kind: 'List', items }))

/** Returns the result of `kubectl get ARGS`. */
export const getObject = async (node: ControlPlane, args: string): Promise<KubernetesObject> =>
  JSON.parse((await node.shell(`kubectl get ${args} -o json`)).stdout)

export const byName = (
  objects: KubernetesObject[],
  select: (object: KubernetesObject) => unknown,
) =>
  Object.fromEntries(
    objects.map((object) => [`${object.kind} ${object.metadata.name}`, select(object)]),
  )

/** Returns what must be the same after a restore. */
export async function readState(node: ControlPlane) {
  const select = async (kinds: string, fields: (object: KubernetesObject) => unknown) =>
    byName(await listObjects(node, kinds), fields)
  return {
    contents: await select('secrets,configmaps', ({ type, data, binaryData }) =>
      createHash('sha256')
        .update(JSON.stringify([type, data, binaryData]))
        .digest('hex'),
    ),
    claims: await select('pvc', ({ spec, status }) => [spec?.volumeName, status?.phase]),
    volumes: await select('pv', ({ spec, status }) => [spec?.csi, status?.phase]),
    labels: (await getObject(node, 'namespace shop')).metadata.labels,
    specs: await select('statefulsets,deployments,services,databases', ({ spec }) => spec),
  }
}
