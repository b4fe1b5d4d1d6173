// This module creates the drill's namespace, `shop`, with every kind of state that a restore can
// lose. No node exists, so Pods stay Pending, and the drill itself ends the Job's Pod.
import { randomBytes } from 'node:crypto'
import { eventually } from '../servers/cluster.js'
import { waitForCompaction } from './backup.js'
import type { ControlPlane } from './control-plane.js'
import { listObjects, object, send } from './objects.js'

/** The versions differ in their columns, and share the fields that are stored above them. */
function databaseDefinition(): object {
  const shared = {
    served: true,
    schema: { openAPIV3Schema: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
    subresources: { status: {} },
  }
  const additionalPrinterColumns = [{ name: 'Size', type: 'integer', jsonPath: '.spec.size' }]
  const versions = [
    { name: 'v1', storage: true, ...shared, additionalPrinterColumns },
    { name: 'v1beta1', storage: false, ...shared, deprecated: true },
  ]
  const names = { kind: 'Database', plural: 'databases' }
  return object('apiextensions.k8s.io/v1 CustomResourceDefinition', 'databases.example.com', {
    spec: { group: 'example.com', scope: 'Namespaced', names, versions },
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
  // Server-side apply rejects both duplicates.
  object('apps/v1 Deployment', 'gateway', {
    spec: {
      replicas: 0,
      selector: { matchLabels: { app: 'gateway' } },
      template: {
        metadata: { labels: { app: 'gateway' } },
        spec: {
          containers: containers.map((container) => ({
            ...container,
            env: ['info', 'debug'].map((value) => ({ name: 'LEVEL', value })),
            ports: ['http', 'metrics'].map((name) => ({ name, containerPort: 8080 })),
          })),
        },
      },
    },
  }),
  // This Pod satisfies neither of the rules that `createShop` adds later.
  object('v1 Pod', 'tool', {
    spec: {
      hostPID: true,
      containers: containers.map((one) => ({ ...one, resources: { limits: { memory: '2Gi' } } })),
    },
  }),
  object('resource.k8s.io/v1 ResourceClaimTemplate', 'gpu', {
    spec: { spec: { devices: { requests: [{ name: 'a', exactly: { deviceClassName: 'gpu' } }] } } },
  }),
  object('batch/v1 Job', 'migrate', {
    spec: { template: { spec: { containers, restartPolicy: 'Never' } } },
  }),
  object('example.com/v1 Database', 'orders', {
    spec: { nested: { unknownFields: 'keep' }, on: 'off' },
  }),
]

export async function createShop(node: ControlPlane): Promise<void> {
  const create = (items: object[]) => send(node, 'create -n shop', items)
  await create([
    object('v1 Namespace', 'shop'),
    databaseDefinition(),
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
  const limits = [{ type: 'Container', max: { memory: '1Gi' } }]
  await create([object('v1 LimitRange', 'limits', { spec: { limits } })])
  await node.shell('kubectl label namespace shop pod-security.kubernetes.io/enforce=baseline')
}

/** Deletes the namespace, and waits until the API server has compacted the deletion. */
export async function deleteShop(node: ControlPlane): Promise<void> {
  await node.shell('kubectl delete namespace shop --timeout=3m')
  await node.shell("kubectl wait pv --all --for=jsonpath='{.status.phase}'=Released --timeout=1m")
  await waitForCompaction(node)
}
