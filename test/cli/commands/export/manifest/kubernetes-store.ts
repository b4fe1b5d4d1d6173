// This test helper stores Kubernetes objects in an embedded server, and exports them.
import { afterAll, beforeAll } from 'vitest'
import { parseAllDocuments } from 'yaml'
import { Etcd } from '../../../../../src/sdk/client/client.js'
import { createTsctl } from '../../../../support/cli/tsctl.js'
import { type EmbeddedServer, startEmbedded } from '../../../../support/servers/embedded.js'
import { jsonObject, type ObjectFields } from '../../../../support/values/kubernetes-objects.js'

/** Starts a server for the tests of the calling file. */
export function useKubernetesStore() {
  let server: EmbeddedServer
  let etcd: Etcd
  beforeAll(async () => {
    server = await startEmbedded({ storage: 'memory' })
    etcd = new Etcd(server.endpoint)
  })
  afterAll(async () => {
    await etcd.close()
    await server[Symbol.asyncDispose]()
  })
  const tsctl = createTsctl(() => ({ server }))

  async function exportManifest(...args: string[]) {
    const { code, stdout, stderr } = await tsctl('export --manifest', ...args)
    const documents = [parseAllDocuments(stdout)].flat().map((document) => document.toJS())
    const names = documents.map(({ kind, metadata }) => `${kind} ${metadata.name}`)
    return { code, stderr, documents, names }
  }

  const currentRevision = async (): Promise<number> => Number(server.server.service.store.revision)

  /** Stores an object under `RESOURCE/NAMESPACE/NAME` or `RESOURCE/NAME`. */
  async function put(location: string, type: string, fields: ObjectFields = {}): Promise<void> {
    const [name = '', namespace] = location.split('/').slice(1).reverse()
    const metadata = { namespace, ...fields.metadata }
    await etcd.put(`/registry/${location}`, jsonObject(type, name, { ...fields, metadata }))
  }

  const remove = (...locations: string[]) =>
    Promise.all(locations.map((location) => etcd.delete(`/registry/${location}`)))

  const putValue = (key: string, value: string | Buffer) => etcd.put(key, value)
  const endpoint = (): string => server.endpoint
  return { tsctl, exportManifest, currentRevision, put, putValue, remove, endpoint }
}

export function ownedBy(name: string, type = 'example.com/v1 Database') {
  const [apiVersion, kind] = type.split(' ')
  const owner = { apiVersion, kind, name, uid: `uid-${name}`, controller: true }
  return { metadata: { ownerReferences: [owner] } }
}

export const terminating = { metadata: { deletionTimestamp: '2026-12-23T14:05:00Z' } }
