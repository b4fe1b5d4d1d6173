// This module starts the loopback servers and creates the directories of a test's scenario.
import { chmod } from 'node:fs/promises'
import net from 'node:net'
import { startServer } from '../../../src/sdk/test-server/library.js'
import { temporaryDir } from '../disks/temporary-dir.js'

/**
 * The servers and directories of one scenario, which are released in reverse order when the test
 * ends.
 */
export class ScenarioResources implements AsyncDisposable {
  readonly #cleanups: (() => unknown)[] = []

  /** Registers `resource` for disposal at the end of the test, and returns it. */
  own<T extends AsyncDisposable>(resource: T): T {
    this.#cleanups.push(() => resource[Symbol.asyncDispose]())
    return resource
  }

  /**
   * Starts a healthy server, which stands for the one that the user meant to reach, and returns its
   * endpoint.
   */
  async startHealthyServer(): Promise<string> {
    return this.own(await startServer()).endpoint
  }

  async dir(): Promise<string> {
    const { dir, removeDir } = temporaryDir('situation-')
    this.#cleanups.push(removeDir)
    await chmod(dir, 0o755)
    return dir
  }

  /** Listens on a free port, passes each connection to `onSocket`, and returns the endpoint. */
  async port(onSocket: (socket: net.Socket) => void): Promise<string> {
    return this.listening(net.createServer(onSocket))
  }

  async listening(server: net.Server, pathOrPort: string | number = 0): Promise<string> {
    const sockets = new Set<net.Socket>()
    server.on('connection', (socket: net.Socket) => {
      sockets.add(socket.on('error', () => {}))
    })
    await new Promise<void>((resolve) => {
      if (typeof pathOrPort === 'string') server.listen(pathOrPort, resolve)
      else server.listen(pathOrPort, '127.0.0.1', resolve)
    })
    this.#cleanups.push(() => {
      for (const socket of sockets) socket.destroy()
      return new Promise((resolve) => server.close(resolve))
    })
    const address = server.address()
    return address === null || typeof address === 'string' ? '' : `127.0.0.1:${address.port}`
  }

  async [Symbol.asyncDispose](): Promise<void> {
    for (const cleanup of this.#cleanups.reverse()) await cleanup()
  }
}
