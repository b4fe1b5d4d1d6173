// This module creates the drill's namespace, `shop`, with every kind of state that a restore can
// lose. No node exists, so Pods stay Pending, and the drill itself ends the Job's Pod.
import { randomBytes } from 'node:crypto'
import { eventually } from '../cluster.js'
import type { ControlPlane } from './control-plane.js'

export interface KubernetesObject {
  readonly kind: string
  readonly metadata: { readonly name: string; readonly uid: string }
  readonly spec?: Readonly<Record<string, unknown>>
  readonly status?: Readonly<Record<string, unknown>>
  readonly [field: string]: unknown
}

/** Lists the objects of `kinds`, separated by commas, that are in `shop` or in no namespace. */
export async function listObjects(node: ControlPlane, kinds: string): Promise<KubernetesObject[]> {
  return JSON.parse((await node.shell(`kubectl get ${kinds} -n shop -o json`)).stdout).items
}

function object(type: string, name: string, fields: object = {}, metadata: object = {}): object {
  const [apiVersion, kind] = type.split(' ')
  return { apiVersion, kind, metadata: { name, ...metadata }, ...fields }
}

function customResourceDefinition(kind: string): object {
  const plural = `${kind.toLowerCase()}s`
  const schema = {
    openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true },
  }
  const versions = [{ name: 'v1', served: true, storage: true, schema }]
  return object('apiextensions.k8s.io/v1 CustomResourceDefinition', `${plural}.example.com`, {
    spec: { group: 'example.com', scope: 'Namespaced', names: { kind, plural }, versions },
  })
}

const storage = { accessModes: ['ReadWriteOnce'], storageClassName: 'fast' }
const claimSpec = { ...storage, resources: { requests: { storage: '1Gi' } } }
const containers = [{ name: 'main', image: 'example' }]

const volume = (name: string): object =>
  object('v1 PersistentVolume', name, {
    spec: {
      ...storage,
      capacity: { storage: '1Gi' },
      csi: { driver: 'csi.example.com', volumeHandle: name },
      persistentVolumeReclaimPolicy: 'Retain',
    },
  })

/** Texts that a careless conversion to YAML would change. */
const texts = [
  '\ufeffbom\nsecond\n',
  'yes',
  '1.10',
  '0o17',
  '',
  ' a\n',
  'a\r\n',
  'a\n\n',
  '\u2028é😀',
  '---\n',
]

const randomBase64 = (sizeBytes: number): string => randomBytes(sizeBytes).toString('base64')

const workloads = (): object[] => [
  object('v1 ConfigMap', 'settings', {
    data: { ...Object.fromEntries(texts.entries()), unknownFields: 'keep' },
    binaryData: { blob: randomBase64(64) },
  }),
  // Server-side apply changes this text, so the manual has a further step for it.
  object('v1 ConfigMap', 'legacy', { data: { text: 'next\u0085line' } }),
  object('v1 ConfigMap', 'dashboard', { data: { text: 'a line of\n'.repeat(50_000) } }),
  object('v1 Secret', 'release', {
    type: 'helm.sh/release.v1',
    data: { release: randomBase64(300_000) },
  }),
  object('v1 Service', 'db', {
    spec: { type: 'NodePort', selector: { app: 'db' }, ports: [{ port: 5432 }] },
  }),
  object('apps/v1 StatefulSet', 'db', {
    spec: {
      replicas: 2,
      podManagementPolicy: 'Parallel',
      // This makes the StatefulSet the controller of its claims.
      persistentVolumeClaimRetentionPolicy: { whenDeleted: 'Delete' },
      selector: { matchLabels: { app: 'db' } },
      template: { metadata: { labels: { app: 'db' } }, spec: { containers } },
      volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claimSpec }],
    },
  }),
  object('batch/v1 Job', 'migrate', {
    spec: { template: { spec: { containers, restartPolicy: 'Never' } } },
  }),
  object('example.com/v1 Database', 'orders', {
    spec: { nested: { unknownFields: 'keep' }, on: 'off' },
  }),
]

export async function createShop(node: ControlPlane): Promise<void> {
  const create = (items: object[]) =>
    node.shell(
      'kubectl create -n shop -f -',
      JSON.stringify({ apiVersion: 'v1', kind: 'List', items }),
    )
  await create([
    object('v1 Namespace', 'shop'),
    customResourceDefinition('Database'),
    ...['pv-a', 'pv-b', 'pv-c'].map(volume),
  ])
  await eventually('the controllers', () =>
    node.shell('kubectl get -n shop serviceaccount/default && kubectl get databases'),
  )
  await create(workloads())
  const [database] = await listObjects(node, 'databases')
  const owner = {
    apiVersion: 'example.com/v1',
    kind: 'Database',
    name: 'orders',
    uid: database?.metadata.uid,
  }
  const owned = { ownerReferences: [{ ...owner, controller: true }] }
  await create([
    object('v1 Secret', 'orders-credentials', { data: { password: randomBase64(24) } }, owned),
    object('v1 ConfigMap', 'orders-tuning', { data: { buffers: '128MB' } }, owned),
    object('v1 PersistentVolumeClaim', 'orders-1', { spec: claimSpec }, owned),
  ])
  await eventually("the Job's Pod", () =>
    node.shell(`kubectl patch -n shop "$(kubectl get pod -n shop -l job-name=migrate -o name)" \\
      --subresource status --type merge -p '{"status":{"phase":"Succeeded"}}'`),
  )
  await node.shell(`kubectl wait -n shop job/migrate --for=condition=Complete --timeout=1m
    kubectl wait pv --all --for=jsonpath='{.status.phase}'=Bound --timeout=1m
    kubectl wait pvc --all -n shop --for=jsonpath='{.status.phase}'=Bound --timeout=1m`)
}
