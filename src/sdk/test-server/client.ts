// This module creates the clients that a test server provides: tsctl's own `Etcd`, or one from the
// `etcd3` package, which the user must install. Each is loaded lazily.
import type { Etcd3, IOptions } from 'etcd3'
import type { Etcd, EtcdOptions } from '../client/client.js'
import { refuseIgnoredOptions } from '../client/ignored-options.js'
import { type KeyRestorers, keyRestorersOf } from '../client/key-restorers.js'

/** The address and credentials that a client needs to connect to a test server. */
export interface ConnectionInfo {
  /** The client URL, or several URLs separated by commas. */
  readonly hosts: string
  /** The PEM certificate to trust, if the server uses a self-signed one. */
  readonly ca: string | undefined
  readonly rootPassword: string | undefined
}

/** The clients that were opened for one server or cluster, so that they can be closed together. */
export class ClientSet {
  readonly #clients = new Set<Etcd3 | Etcd>()

  async openEtcd3(
    { hosts, ca, rootPassword }: ConnectionInfo,
    options: Partial<IOptions>,
  ): Promise<Etcd3> {
    const etcd3 = await importEtcd3()
    const { auth, ...channelOptions }: IOptions = {
      hosts,
      ...(rootPassword !== undefined && { auth: { username: 'root', password: rootPassword } }),
      ...(ca !== undefined && { credentials: { rootCertificate: Buffer.from(ca) } }),
      ...options,
      grpcOptions: {
        // grpc-js would use `https_proxy` even for a loopback address.
        'grpc.enable_http_proxy': 0,
        // grpc-js would send the IP address as the TLS server name, which Node 26 rejects. The
        // self-signed certificate is also valid for localhost.
        ...(ca !== undefined && { 'grpc.ssl_target_name_override': 'localhost' }),
        ...options.grpcOptions,
      },
    }
    const client = new etcd3.Etcd3({ ...channelOptions, ...(auth && { auth }) })
    logInThrough(client, () => new etcd3.Etcd3(channelOptions))
    this.#clients.add(client)
    return client
  }

  async openEtcd(
    { hosts, ca, rootPassword }: ConnectionInfo,
    options: Partial<EtcdOptions>,
  ): Promise<Etcd> {
    const { Etcd } = await import('../client/client.js')
    // `Etcd` would take the defaults below for the caller's, and miss that `auth` is ignored.
    refuseIgnoredOptions(options)
    const client = new Etcd({
      endpoints: hosts,
      ...(rootPassword !== undefined && { user: 'root', password: rootPassword }),
      ...(ca !== undefined && { tls: { ca } }),
      ...options,
    })
    this.#clients.add(client)
    return client
  }

  /** Returns the operations of all clients that write their key again when it is lost. */
  keyRestorers(): KeyRestorers {
    return new Set([...this.#clients].flatMap((client) => [...keyRestorersOf(client)]))
  }

  async close(): Promise<void> {
    const closing = [...this.#clients].map((client) => client.close())
    this.#clients.clear()
    await Promise.all(closing)
  }
}

/**
 * Makes `client` request its tokens through another client. etcd3 would log in on a channel without
 * the `grpcOptions`, and has no option for that channel, so its private method is replaced.
 */
function logInThrough(client: Etcd3, openAnonymousClient: () => Etcd3): void {
  const { authenticator } = Reflect.get(client as object, 'pool')
  authenticator.getCredentialsFromHost = async (
    _address: string,
    name: string,
    password: string,
    callOptions: Parameters<Etcd3['auth']['authenticate']>[1],
  ): Promise<string> => {
    const anonymous = openAnonymousClient()
    try {
      return (await anonymous.auth.authenticate({ name, password }, callOptions)).token
    } finally {
      anonymous.close()
    }
  }
}

/**
 * Loads tsctl's client module before a test installs fake timers. The module captures the timer
 * functions when it is loaded, and would otherwise capture the fake ones.
 */
export const preloadClient = (): Promise<unknown> => import('../client/client.js')

/**
 * Imports `etcd3`. The import is inside `try` so that bundlers accept a project that does not have
 * the package.
 */
async function importEtcd3() {
  try {
    return await import('etcd3')
  } catch (cause) {
    const hint = 'install it, or call etcd() to get the built-in client'
    throw new Error(`client() needs the package etcd3, which is not installed; ${hint}`, { cause })
  }
}

/** Returns the environment variables that point a child process at the server. */
export function serverEnvironment(endpoint: string): Record<string, string> {
  // Clear any tsctl context (a named cluster configuration) that is inherited from the test's
  // environment, because it would select another cluster.
  const TSCTL_CONTEXT = ''
  return {
    ETCDCTL_API: '3',
    ETCDCTL_ENDPOINTS: endpoint,
    TSCTL_SERVER_URL: endpoint,
    TSCTL_CONTEXT,
  }
}
