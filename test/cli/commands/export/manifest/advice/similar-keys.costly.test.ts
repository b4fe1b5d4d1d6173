// Tests the keys that `export --manifest` suggests for a key that names no object.
import { beforeAll, expect, test } from 'vitest'
import { useKubernetesStore } from '../kubernetes-store.js'

const { exportManifest, put, remove, currentRevision } = useKubernetesStore()

let beforeDeletion: string
beforeAll(async () => {
  const service = { metadata: { namespace: 'shop', name: 'web' } }
  await put('services/specs/shop/web', 'v1 Service', service)
  await put('services/specs/other/web', 'v1 Service')
  await put('deployments/shop/web', 'apps/v1 Deployment')
  await put('configmaps/shop/web', 'v1 ConfigMap')
  await put('minions/node-1', 'v1 Node')
  beforeDeletion = `${await currentRevision()}`
  await remove('services/specs/shop/web', 'services/specs/other/web', 'deployments/shop/web')
})

test.each([
  ['/registry/services/shop/web --deleted', '/registry/services/specs/shop/web', 'Service web'],
  ['/registry/services/shop/ --deleted', '/registry/services/specs/shop', 'Service web'],
  ['/registry/services/shop/web --from BEFORE', '/registry/services/specs/shop/web', 'Service web'],
  ['/registry/nodes/node-1', '/registry/minions/node-1', 'Node node-1'],
])('%s suggests %s, which is exported', async (line, suggestion, name) => {
  const [key, ...flags] = line.replace('BEFORE', beforeDeletion).split(' ')
  const { code, stderr } = await exportManifest(key, ...flags)
  expect([code, /did you mean (.*)\?\n$/.exec(stderr)?.[1]]).toEqual([1, suggestion])
  expect((await exportManifest(suggestion, ...flags)).names).toEqual([name])
})

test('keys that are equally similar are all suggested', async () => {
  const { stderr } = await exportManifest('/registry/deployment/shop/web', '--deleted')
  expect(stderr).toContain('/registry/deployments/shop/web or /registry/services/specs/shop/web?')
})

test.each(['/registry/configmaps/shop/web', '/registry/services/shop/api'])(
  '%s, which exists or resembles no deleted key, gets no suggestion',
  async (key) => {
    const { code, stderr } = await exportManifest(key, '--deleted')
    expect([code, stderr]).toEqual([1, expect.stringMatching(/no deleted Kubernetes[^?]*$/)])
  },
)
