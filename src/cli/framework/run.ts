// run.ts: the real CommandContext of one run: connections that are dialled late and closed at
// the end, the format that --write-out names, the streams of the process. What the process gives
// comes in as an argument, so that a test can run every command in its own process.

import type { Readable } from 'node:stream'
import type { Connection, ConnectOptions, connect } from '../../connection/connect.js'
import type { OtherCluster } from '../../data/keyspace/source-word.js'
import type { Bucket } from '../../data/s3/bucket.js'
import { withBuckets } from '../../data/s3/place.js'
import type { OutputStream } from '../../platform/descriptor-output.js'
import type { Files } from '../../platform/files.js'
import { allowManyListeners } from '../../platform/listener-limit.js'
import { loadPaint } from '../output/ink.js'
import {
  type Format,
  type FormatSettings,
  hasColumns,
  isRowFormat,
  type Output,
} from '../output/result.js'
import { connectOptions } from './connecting.js'
import type { CommandContext, Machine } from './context.js'
import type { CurrentContext } from './contexts/current.js'
import type { DecodeFlags } from './decoding.js'
import type { SrvRecord } from './discovery.js'
import { type FastPathResult, withFastPathResult } from './fast-path-result.js'
import type { GlobalOptions } from './global-flags.js'
import type { Parsed } from './parse.js'
import type { Printing } from './printing.js'
import type { ProgramName } from './program.js'
import { debugLines, settingsOf } from './settings.js'

/** What a run may touch of the process that it is in. Tests give streams in memory. */
export interface Io extends Machine {
  readonly stdin: Readable & { readonly isTTY?: boolean; setRawMode?(isRaw: boolean): unknown }
  /** Standard input for whoever reads nothing but bytes, where `stdin` takes longer to open. */
  input?(): AsyncIterable<Uint8Array> | undefined
  readonly stdout: OutputStream
  readonly stderr: NodeJS.WritableStream & {
    readonly isTTY?: boolean
    readonly columns?: number
    readonly writableLength?: number
  }
  /** Whoever reads standard output reads standard error in the same place. */
  readonly isOneOutput?: boolean
  /** `tsctl`, unless the process was started under the name of one of etcd's tools. */
  readonly program?: ProgramName
  /** Keeps the process alive while it only waits, until the answer is called. */
  stayAwake(): () => void
  /**
   * The process ends with the run, so that its connections need no closing: the kernel is faster,
   * and to the server it looks the same.
   */
  readonly leavesConnections?: boolean
  /** The result of the command's request, if the fast path has already sent it. */
  readonly fastPathResult?: FastPathResult | undefined
  /** Stands in for DNS in a test. */
  resolveSrv?(name: string): Promise<readonly SrvRecord[]>
  /** Stands in for the real connection in a test. */
  readonly connect?: typeof connect
}

/** Where output goes, shared with main. */
export interface Writing {
  /** To standard output, or to a pager. */
  printing: Printing
  isPaged?: boolean
  warn(text: string): void
  /** Whether --debug is on; known once a command has asked for the global flags. */
  isDebug: boolean
  /** What --color says, likewise. */
  color?: GlobalOptions['color']
  /** Why the command failed, and what helps: lines for a person. */
  explanation?: string
}

export interface Run {
  readonly context: CommandContext
  /** Prints what stands below all results. For a run that has succeeded. */
  finish(): Promise<void>
  close(): Promise<void>
}

export function newRun(
  parsed: Parsed,
  io: Io,
  { writing, context: counting }: { writing: Writing; context: CurrentContext },
): Run {
  const { env, clock, random, lookup, onInterrupt } = io
  const { printing, warn } = writing
  const ended = new AbortController()
  // Every call that is under way listens, and there may be any number of those.
  allowManyListeners(ended.signal)
  printing.closed.addEventListener('abort', () => ended.abort())
  const opened = new Set<Promise<Connection>>()
  let stopCatching: (() => void) | undefined
  let isStdinUsed = false

  // Late, because commands without a connection do not look at variables and formats at all.
  const given = { parsed, env }
  const origins = once(() => {
    const found = settingsOf(given, counting())
    writing.isDebug = found.options.debug
    writing.color = found.options.color
    if (found.options.debug) warn(debugLines(parsed, found, env))
    return found
  })
  const globals = (): GlobalOptions => origins().options
  const bucket = async (name: string, endpoint?: string): Promise<Bucket> => {
    const { openBucket } = await import('../../data/s3/bucket.js')
    const { bucketSettings } = await import('../../data/s3/settings.js')
    const { s3Endpoint } = globals()
    const url = parsed.given.has('s3-endpoint') ? s3Endpoint : endpoint || s3Endpoint
    const own = url === '' ? {} : { AWS_ENDPOINT_URL_S3: url }
    const machine = { files: io.files, clock, random, env: { ...env, ...own } }
    return openBucket(name, await bucketSettings(machine))
  }
  const inBuckets = once(async (): Promise<Files> => {
    const { BucketFiles } = await import('../../data/s3/files.js')
    return new BucketFiles({ files: io.files, random, bucket })
  })
  const files = withBuckets(io.files, inBuckets)
  const stdin = (): Io['stdin'] => {
    isStdinUsed = true
    return io.stdin
  }
  // An answer to a prompt may have been read already, and more with it.
  const input = () => (isStdinUsed ? undefined : io.input?.()) ?? stdin()
  const aside = async (text: string): Promise<void> => warn(text)
  const askPassword = async (prompt?: string): Promise<string> => {
    const { askPassword: ask } = await import('./prompt.js')
    // A pager would show it too late, and take the answer.
    const write = writing.isPaged ? aside : printing.write
    const asked = (): Promise<string> => ask(prompt, { stdin: stdin(), write, onInterrupt })
    return context.lendTerminal === undefined ? asked() : context.lendTerminal(asked)
  }
  const asking = { password: askPassword, resolveSrv: io.resolveSrv ?? resolveSrv, warn }
  const settings = once(async (): Promise<ConnectOptions> => {
    if (origins().context === undefined) return connectOptions(globals(), asking)
    const { contextOptions } = await import('./other-cluster.js')
    return contextOptions(origins(), { ...asking, env })
  })
  const formatSettings = once(() => settingsOfFormats(parsed, globals(), io))
  const paint = once(() => loadPaint(isOurs(io) && isColored(globals(), io)))
  let chosen: Promise<Format> | undefined
  const format = (): Promise<Format> => {
    chosen ??= formatSettings().then(async (given) => {
      return (await import('../output/format.js')).formatFor(globals().writeOut, given)
    })
    return chosen
  }

  /** Of the cluster that the flags name: a token of one is none of another. */
  const sharedLogin = {}
  /** Only the first connection receives the result of the fast path. */
  let { fastPathResult } = io
  async function open(
    changes: Partial<ConnectOptions>,
    found: () => Promise<ConnectOptions> = settings,
  ): Promise<Connection> {
    await format()
    const options = { ...(await found()), ...changes }
    const result = fastPathResult
    fastPathResult = undefined
    const dial = io.connect ?? (await import('../../connection/connect.js')).connect
    const opening = dial(options, {
      clock,
      random,
      env,
      lookup,
      through: result && ((channel) => withFastPathResult(channel, result)),
      // Who comes as somebody else goes elsewhere, as make-mirror does.
      sharedLogin: found === settings && !('user' in changes) ? sharedLogin : undefined,
      signal: ended.signal,
    })
    opened.add(opening)
    try {
      const connection = await opening
      const { close } = connection
      // A command that goes on for days may open and close any number of them.
      return Object.assign(connection, {
        close() {
          opened.delete(opening)
          return close()
        },
      })
    } catch (error) {
      opened.delete(opening)
      throw error
    }
  }
  const shared = once(() => open({}))

  const others = new Map<string, Promise<Connection>>()
  const settingsElsewhere = new Map<string, Promise<ConnectOptions>>()
  function openOther(place: OtherCluster, changes?: Partial<ConnectOptions>): Promise<Connection> {
    const name = JSON.stringify(place)
    const found = (): Promise<ConnectOptions> => {
      const options = settingsElsewhere.get(name) ?? optionsAt(place)
      settingsElsewhere.set(name, options)
      return options
    }
    if (changes !== undefined) return open(changes, found)
    const connection = others.get(name) ?? open({}, found)
    others.set(name, connection)
    return connection
  }
  async function optionsAt(place: OtherCluster): Promise<ConnectOptions> {
    // Without a context the flags are for that cluster, too, and a password is asked for once.
    const isByFlags = 'endpoints' in place && origins().context === undefined
    if (isByFlags) return { ...(await settings()), ...place }
    const { optionsElsewhere } = await import('./other-cluster.js')
    return optionsElsewhere(place, given, asking)
  }

  async function put({ stdout, stderr }: Output, write = printing.write): Promise<void> {
    if (stderr) warn(stderr)
    await write(stdout)
  }

  const context: CommandContext = {
    connect: (changes) => (changes === undefined ? shared() : open(changes)),
    connectTo: openOther,
    async endpoints() {
      const { discoverySrv, endpoints } = globals()
      return discoverySrv === '' ? endpoints : (await settings()).endpoints
    },
    bucket,
    async hasContext(name) {
      return (await import('./other-cluster.js')).hasContext(name, env)
    },
    commandBudget() {
      const end = clock.now() + globals().commandTimeoutMs
      return () => ({ deadlineMs: Math.max(0, end - clock.now()) })
    },
    print: async (result) => put((await format()).print(result)),
    async printLines(result) {
      const { writeOut } = globals()
      const hasLines = writeOut === 'simple' || isRowFormat(writeOut)
      const write = hasLines ? printing.writeLines : printing.writeThrough
      await put((await format()).print(result), write)
    },
    async printRange(messages, options) {
      const printer = (await format()).range(options)
      for await (const message of messages) {
        for (const piece of printer.add(message)) await printing.writeThrough(piece)
      }
      for (const piece of printer.end()) await printing.writeThrough(piece)
    },
    async printRows(columns, batches, simple) {
      const { rowPieces } = await import('../output/row-list.js')
      const list = { columns, batches, simple }
      for await (const piece of rowPieces(list, globals().writeOut, await formatSettings())) {
        await printing.writeThrough(piece)
      }
    },
    write: printing.write,
    warn,
    readStdin: async () => Buffer.concat(await pieces(input())),
    askPassword,
    get isWatched() {
      return io.stdin.isTTY === true && io.stdout.isTTY === true && io.stderr.isTTY === true
    },
    get width() {
      return widthOf(io)
    },
    loadPaint: paint,
    get isOneOutput() {
      return io.isOneOutput ?? false
    },
    async confirm(question) {
      const { askYes } = await import('./prompt.js')
      return askYes(question, { stdin: stdin(), write: aside, onInterrupt })
    },
    get input() {
      return input()
    },
    get stdin() {
      return stdin()
    },
    get stderr() {
      return io.stderr
    },
    signal: ended.signal,
    catchInterrupts() {
      stopCatching ??= onInterrupt(() => {
        stopCatching?.() // a second Ctrl-C ends the process, whatever the command is doing
        ended.abort()
      })
    },
    ...{ env, clock, random, files, lookup, onInterrupt },
    get globals() {
      return globals()
    },
    get settings() {
      return origins()
    },
    program: io.program ?? 'tsctl',
  }

  async function finish(): Promise<void> {
    const { end } = (await chosen) ?? {}
    if (end !== undefined) await put(end())
  }

  async function close(): Promise<void> {
    stopCatching?.()
    if (isStdinUsed) io.stdin.destroy()
    if (io.leavesConnections) return
    for (const connection of await Promise.allSettled(opened)) {
      if (connection.status === 'fulfilled') await connection.value.close()
    }
  }

  return { context, finish, close }
}

const resolveSrv = async (name: string): Promise<readonly SrvRecord[]> =>
  (await import('node:dns/promises')).resolveSrv(name)

/** The function's answer, asked for once. */
function once<T>(make: () => T): () => T {
  let made: { value: T } | undefined
  return () => {
    made ??= { value: make() }
    return made.value
  }
}

async function settingsOfFormats(
  { given, values }: Parsed,
  globals: GlobalOptions,
  io: Io,
): Promise<FormatSettings> {
  const { hex, tableStyle, writeOut } = globals
  // The flag is refused where there are no columns; its variable may be there for other commands.
  const columns = given.has('columns') || hasColumns(writeOut) ? globals.columns : []
  const isTerminal = io.stdout.isTTY === true
  const color = isColored(globals, io)
  const paint = await loadPaint(color && isOurs(io))
  const settings = { hex, tableStyle, columns, isTerminal, color, width: widthOf(io), paint }
  if (values.decode !== true) return settings
  const { decodeOptions, decodingFor } = await import('./decoding.js')
  const decoding = await decodingFor(io.files, decodeOptions(values as DecodeFlags))
  return { ...settings, ...(decoding && { decode: decoding.decode, decodedText: decoding.text }) }
}

/** Of the terminal that output is to fit; undefined: nobody looks, or it is to be etcdctl's. */
function widthOf(io: Io): number | undefined {
  if (io.stdout.isTTY !== true || !isOurs(io)) return undefined
  // A terminal without a size has 0 columns.
  return io.stdout.columns || io.stderr.columns || undefined
}

/** Under other names everything is as it is with those tools. */
const isOurs = ({ program = 'tsctl' }: Io): boolean => program === 'tsctl'

/** An error as a person at a terminal sees it. */
export async function shownError(text: string, { env }: Io, { color }: Writing): Promise<string> {
  const hasColors = color !== 'never' && !env.NO_COLOR && (env.TERM ?? 'dumb') !== 'dumb'
  const paint = await loadPaint(hasColors)
  return text.replace(/^Error:/gm, (word) => paint('bad', word))
}

/** The flag decides; else the customary variables; else whether a person is looking. */
function isColored({ color }: GlobalOptions, { env, stdout }: Io): boolean {
  if (color !== 'auto') return color === 'always'
  if (env.NO_COLOR) return false
  if (env.FORCE_COLOR) return env.FORCE_COLOR !== '0'
  return stdout.isTTY === true && env.TERM !== 'dumb'
}

async function pieces(stream: AsyncIterable<Uint8Array>): Promise<Buffer[]> {
  const all: Buffer[] = []
  for await (const piece of stream) all.push(Buffer.from(piece))
  return all
}
