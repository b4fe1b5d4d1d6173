// These are small forward proxies for `--proxy-url`: SOCKS5 (RFC 1928 and RFC 1929), and HTTP with
// the method CONNECT. They connect only to loopback addresses, and resolve only the given names.
import { once } from 'node:events'
import http from 'node:http'
import net from 'node:net'
import type { Duplex } from 'node:stream'

export interface ForwardProxyOptions {
  /** The login that the proxy requires. */
  login?: { user: string; password: string }
  /**
   * Maps a name, or `NAME:PORT`, to a loopback address with an optional port, such as
   * `{ 'm1.test': '127.0.0.1', 'm2.test:2379': '127.0.0.1:41234' }`.
   */
  hosts?: Readonly<Record<string, string>>
  /** Closes the connection without a reply if the target fails, as `ssh -D` does. */
  closesOnFailure?: boolean
}

export interface ForwardProxyServer {
  /** The value for `--proxy-url`, including the login. */
  readonly url: string
  /** The URL without the login, as messages show it. */
  readonly name: string
  readonly port: number
  /** The `HOST:PORT` of each request so far, as the client sent it. */
  readonly targets: readonly string[]
  /** Closes all open connections. */
  cut(): void
  [Symbol.asyncDispose](): Promise<void>
}

type Connect = (host: string, port: number) => Promise<net.Socket | undefined>

export const startSocksProxy = (options: ForwardProxyOptions = {}): Promise<ForwardProxyServer> =>
  startProxy('socks5', options, (connect) =>
    net.createServer((client) => {
      serveSocks(client, options, connect).catch(() => client.destroy())
    }),
  )

export const startConnectProxy = (options: ForwardProxyOptions = {}): Promise<ForwardProxyServer> =>
  startProxy('http', options, (connect) =>
    http.createServer().on('connect', async ({ url = '', headers }, client: Duplex) => {
      const { login } = options
      const expected = login && Buffer.from(`${login.user}:${login.password}`).toString('base64')
      if (expected && headers['proxy-authorization'] !== `Basic ${expected}`)
        return void client.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n')
      const [, host = '', port] = /^\[?(.*?)\]?:(\d+)$/.exec(url) ?? []
      const upstream = await connect(host, Number(port))
      if (upstream === undefined)
        return void client.end(options.closesOnFailure ? '' : 'HTTP/1.1 502 Bad Gateway\r\n\r\n')
      client.write('HTTP/1.1 200 Connection established\r\n\r\n')
      relay(client, upstream)
    }),
  )

async function serveSocks(
  client: net.Socket,
  { login, closesOnFailure }: ForwardProxyOptions,
  connect: Connect,
): Promise<void> {
  async function read(size: number): Promise<Buffer> {
    if (size === 0) return Buffer.alloc(0)
    for (;;) {
      const bytes: Buffer | null = client.read(size)
      if (bytes !== null) return bytes
      await once(client, 'readable')
    }
  }
  const readByte = async (): Promise<number> => (await read(1)).readUInt8()
  const readField = async (): Promise<Buffer> => read(await readByte())

  if ((await readByte()) !== 5) return void client.destroy()
  const method = login === undefined ? 0 : 2
  if (!(await readField()).includes(method)) return void client.end(Buffer.from([5, 0xff]))
  client.write(Buffer.from([5, method]))
  if (login !== undefined) {
    await readByte()
    const user = `${await readField()}`
    const password = `${await readField()}`
    if (user !== login.user || password !== login.password)
      return void client.end(Buffer.from([1, 1]))
    client.write(Buffer.from([1, 0]))
  }
  const addressType = (await read(4)).readUInt8(3)
  let host: string
  if (addressType === 1) host = (await read(4)).join('.')
  else if (addressType === 3) host = `${await readField()}`
  else host = (await read(16)).toString('hex').replace(/^0{31}1$/, '::1')
  const upstream = await connect(host, (await read(2)).readUInt16BE())
  const reply = (code: number): Buffer => Buffer.from([5, code, 0, 1, 0, 0, 0, 0, 0, 0])
  if (upstream === undefined) return void client.end(closesOnFailure ? '' : reply(5))
  client.write(reply(0))
  relay(client, upstream)
}

function relay(client: Duplex, upstream: net.Socket): void {
  client.pipe(upstream).pipe(client)
  client.on('close', () => upstream.destroy())
  upstream.on('error', () => client.destroy())
}

async function startProxy(
  scheme: string,
  { login, hosts = {} }: ForwardProxyOptions,
  createServer: (connect: Connect) => net.Server,
): Promise<ForwardProxyServer> {
  const sockets = new Set<net.Socket>()
  const targets: string[] = []
  const track = (socket: net.Socket): net.Socket => {
    sockets.add(socket.setNoDelay(true))
    return socket.on('error', () => {}).on('close', () => sockets.delete(socket))
  }
  const server = createServer(async (name, requestedPort) => {
    const target = `${name}:${requestedPort}`
    targets.push(target)
    const mapped = hosts[target] ?? hosts[name] ?? (name === 'localhost' ? '127.0.0.1' : name)
    const [, host, port = requestedPort] = /^(127(?:\.\d+){3}|::1)(?::(\d+))?$/.exec(mapped) ?? []
    if (host === undefined) return undefined
    const upstream = track(net.connect({ host, port: Number(port) }))
    return once(upstream, 'connect').then(
      () => upstream,
      () => undefined,
    )
  })
  server.on('connection', track).listen(0, '127.0.0.1')
  await once(server, 'listening')
  const { port } = server.address() as net.AddressInfo
  const userInfo = login && `${[login.user, login.password].map(encodeURIComponent).join(':')}@`
  const cut = (): void => {
    for (const socket of sockets) socket.destroy()
  }
  return {
    url: `${scheme}://${userInfo ?? ''}127.0.0.1:${port}`,
    name: `${scheme}://127.0.0.1:${port}`,
    port,
    targets,
    cut,
    async [Symbol.asyncDispose]() {
      server.close()
      cut()
      await once(server, 'close')
    },
  }
}
