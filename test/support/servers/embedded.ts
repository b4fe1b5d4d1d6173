// This module starts the bundled server inside the test process, on a free port and with a
// temporary data directory. When the server stops, it checks that the database is consistent and
// that no file or timer was left open.
import { cp } from 'node:fs/promises'
import path from 'node:path'
import { type FileHandle, type Files, systemFiles } from '../../../src/platform/files/files.js'
import { createLineLog, type Log } from '../../../src/platform/log.js'
import { systemRandom } from '../../../src/platform/random.js'
import { type Clock, systemClock } from '../../../src/platform/time/clock.js'
import { resolveServerConfig, type ServerConfig } from '../../../src/server/config.js'
import { type Server, startServer } from '../../../src/server/server.js'
import { checkDatabase } from '../../../src/storage/bbolt/check.js'
import { temporaryDir } from '../disks/temporary-dir.js'
import { freePorts } from '../network/free-ports.js'

export interface EmbeddedOptions {
  /**
   * With 'memory' nothing is persisted. With 'disk', the default, the server uses a data directory.
   */
  storage?: 'disk' | 'memory'
  /**
   * An existing data directory, which is not removed afterwards. The default is a temporary one.
   */
  dataDir?: string
  config?: Partial<ServerConfig>
  /** Replaces the system clock. */
  clock?: Clock
  files?: Files
}

export interface EmbeddedServer {
  /** 127.0.0.1:PORT */
  readonly endpoint: string
  readonly port: number
  readonly server: Server
  readonly dataDir: string
  /** The path of member/snap/db in the data directory. */
  readonly dbFile: string
  /** The log lines so far, each a JSON object. */
  readonly log: readonly string[]
  /** Stops cleanly and starts again on the same data and port. */
  restart(): Promise<void>
  /**
   * Stops cleanly and checks the database and open resources. The directory remains until disposal.
   */
  stop(): Promise<void>
  [Symbol.asyncDispose](): Promise<void>
}

export async function startEmbedded(options: EmbeddedOptions = {}): Promise<EmbeddedServer> {
  const isTemporary = options.dataDir === undefined && options.storage !== 'memory'
  const parent = isTemporary ? temporaryDir('embedded-') : undefined
  const dataDir = options.dataDir ?? path.join(parent?.dir ?? '/nowhere', 'data')
  const dbFile = path.join(dataDir, 'member/snap/db')
  const log: string[] = []
  const tracker = trackingPlatform(
    options,
    createLineLog('debug', (line) => log.push(line), systemClock.wall),
  )
  // Reserve a port, because another process could take a system-assigned one as soon as this server
  // stops.
  const [port] = await freePorts(1)
  const config = resolveServerConfig({
    listenClientUrls: [`http://127.0.0.1:${port}`],
    listenPeerUrls: [],
    bcryptCost: 4,
    ...options.config,
    dataDir: options.storage === 'memory' ? undefined : dataDir,
  })
  let server: Server | undefined

  async function stop(): Promise<void> {
    const stopping = server
    server = undefined
    if (stopping === undefined) return
    await stopping.close()
    tracker.checkNothingOpen()
    if (options.storage === 'memory') return
    const { findings } = await checkDatabase(dbFile, { files: tracker.platform.files })
    if (findings.length > 0) throw new Error(`${dbFile} is damaged: ${findings.join('\n')}`)
  }
  async function start(): Promise<void> {
    server = await startServer(config, tracker.platform)
  }
  const running = (): Server => {
    if (server === undefined) throw new Error('the embedded server is stopped')
    return server
  }

  try {
    await start()
  } catch (error) {
    await parent?.removeDir()
    throw error
  }
  return {
    get endpoint() {
      return running().endpoints[0]?.replace(/^http:\/\//, '') ?? ''
    },
    get port() {
      return Number(running().endpoints[0]?.split(':').at(-1))
    },
    get server() {
      return running()
    },
    dataDir,
    dbFile,
    log,
    async restart() {
      await stop()
      await start()
    },
    stop,
    async [Symbol.asyncDispose]() {
      try {
        await stop()
      } finally {
        await parent?.removeDir()
      }
    },
  }
}

/**
 * Copies the data directory of a running server as a kill would leave it. Temporary files are
 * skipped, because they do not count and may be renamed before they are copied.
 */
export const copyLiveDataDir = (dataDir: string, copy: string): Promise<void> =>
  cp(dataDir, copy, {
    recursive: true,
    filter: (name) => !/\.tmp(\.\d+)?$|tsctl\.lock$/.test(name),
  })

/** Returns a platform that tracks open files and running interval timers. */
function trackingPlatform({ clock = systemClock, files = systemFiles }: EmbeddedOptions, log: Log) {
  const openFiles = new Map<FileHandle, string>()
  let tickerCount = 0
  const open: Files['open'] = async (file, mode) => {
    const handle = await files.open(file, mode)
    const close = () => {
      openFiles.delete(handle)
      return handle.close()
    }
    openFiles.set(handle, file)
    return withOverrides(handle, { close, [Symbol.asyncDispose]: close })
  }
  const every: Clock['every'] = (intervalMs, callback) => {
    const timer = clock.every(intervalMs, callback)
    let isTicking = true
    tickerCount++
    return {
      cancel() {
        if (isTicking) tickerCount--
        isTicking = false
        timer.cancel()
      },
    }
  }
  return {
    platform: {
      files: withOverrides(files, { open }),
      clock: withOverrides(clock, { every }),
      random: systemRandom,
      log,
    },
    checkNothingOpen() {
      if (openFiles.size > 0) throw new Error(`left open: ${[...openFiles.values()].join(', ')}`)
      if (tickerCount > 0) throw new Error(`${tickerCount} timers are still running`)
    },
  }
}

/** Returns a proxy of `original` with some of its methods replaced. */
function withOverrides<T extends object>(original: T, overrides: Partial<T>): T {
  return new Proxy(original, {
    get(target, name) {
      if (Object.hasOwn(overrides, name)) return Reflect.get(overrides, name)
      const value: unknown = Reflect.get(target, name)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}
