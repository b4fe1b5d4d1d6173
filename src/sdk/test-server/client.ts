// client.ts: the clients that a server hands out: ours, or those of the package etcd3, which is for
// whoever uses them to install. Each is loaded when it is asked for.
import type { Etcd3, IOptions } from 'etcd3'
import type { Etcd, EtcdOptions } from '../client/client.js'

export interface ConnectionInfo {
  readonly hosts: string
  /** The certificate to trust. */
  readonly ca: string | undefined
  readonly rootPassword: string | undefined
}

/** Clients of one server, closed together. */
export class ClientSet {
  readonly #clients = new Set<Etcd3 | Etcd>()

  async openEtcd3(
    { hosts, ca, rootPassword }: ConnectionInfo,
    options: Partial<IOptions>,
  ): Promise<Etcd3> {
    const etcd3 = await importEtcd3()
    const client = new etcd3.Etcd3({
      hosts,
      ...(rootPassword !== undefined && { auth: { username: 'root', password: rootPassword } }),
      ...(ca !== undefined && { credentials: { rootCertificate: Buffer.from(ca) } }),
      ...options,
    })
    this.#clients.add(client)
    return client
  }

  async openEtcd(
    { hosts, ca, rootPassword }: ConnectionInfo,
    options: Partial<EtcdOptions>,
  ): Promise<Etcd> {
    const { Etcd } = await import('../client/client.js')
    const client = new Etcd({
      endpoints: hosts,
      ...(rootPassword !== undefined && { user: 'root', password: rootPassword }),
      ...(ca !== undefined && { tls: { ca } }),
      ...options,
    })
    this.#clients.add(client)
    return client
  }

  async close(): Promise<void> {
    const closing = [...this.#clients].map((client) => client.close())
    this.#clients.clear()
    await Promise.all(closing)
  }
}

/** Our client, loaded before tests use fake timers, which it would take for real ones. */
export const loadClient = (): Promise<unknown> => import('../client/client.js')

/** Inside of `try`, so that bundlers take a project that does not have it. */
async function importEtcd3() {
  try {
    return await import('etcd3')
  } catch (cause) {
    const hint = 'etcd() gives a client that needs no other package'
    throw new Error(`client() needs the package etcd3, which is not installed; ${hint}`, { cause })
  }
}

/** For a program that is started beside the server. */
export function serverEnvironment(endpoint: string): Record<string, string> {
  // A context that is named in the environment of the tests would lead to another cluster.
  const TSCTL_CONTEXT = ''
  return {
    ETCDCTL_API: '3',
    ETCDCTL_ENDPOINTS: endpoint,
    TSCTL_SERVER_URL: endpoint,
    TSCTL_CONTEXT,
  }
}
