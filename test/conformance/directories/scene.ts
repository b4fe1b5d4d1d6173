// `Scene` runs programs on one data directory, each in this PID namespace or in a new one, which
// stands for a container.
import { spawn, spawnSync } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, onTestFinished } from 'vitest'
import { createTsctl } from '../../support/cli/tsctl.js'
import { freePorts } from '../../support/network/free-ports.js'
import { findProgram } from '../../support/programs/find-program.js'
import { nodeScript } from '../../support/programs/program.js'
import { type SkipOptions, skipWhen } from '../../support/runner/skipping.js'
import { eventually, withMember } from '../../support/servers/cluster.js'

export interface Program {
  readonly name: string
  /** The executable or script. It acts as the program whose name a link gives it. */
  readonly file: string
  readonly needs: SkipOptions
}

export interface Setting {
  readonly isContained?: boolean
  /** The PATH of the program, on which Node looks for flock(1). */
  readonly searchPath?: string
}

const unshare = findProgram('unshare') ?? 'unshare'
const unshareFlags = ['--pid', '--fork', '--kill-child', '--mount-proc']

export const needsContainers = skipWhen(
  spawnSync(unshare, [...unshareFlags, 'true']).status !== 0,
  'only root can create PID namespaces',
)

export const onNode: Program = { name: 'tsctl on Node', file: nodeScript, needs: {} }

export type Server = Awaited<ReturnType<Scene['launchServer']>>

export class Scene {
  readonly root = mkdtempSync(path.join(tmpdir(), 'accident-'))
  readonly dataDir = path.join(this.root, 'data')
  readonly snapshotFile = path.join(this.root, 'snapshot.db')
  readonly #walFlags: readonly string[]
  readonly #kills: (() => Promise<unknown>)[] = []
  readonly #acknowledgedKeys: string[] = []

  constructor({ hasWalDir = false } = {}) {
    this.#walFlags = hasWalDir ? [`--wal-dir=${this.root}/wal`] : []
    onTestFinished(async () => {
      await Promise.all(this.#kills.map((kill) => kill()))
      rmSync(this.root, { recursive: true, force: true })
    })
  }

  /** Starts a command line, which begins with `tsctl`, `etcd` or `etcdutl`. */
  launch({ file }: Program, [name = '', ...args]: readonly string[], setting: Setting = {}) {
    const { isContained = false, searchPath = process.env.PATH } = setting
    const link = path.join(mkdtempSync(path.join(this.root, 'bin-')), name)
    symlinkSync(file, link)
    const [command = '', ...commandArgs] = [
      ...(isContained ? [unshare, ...unshareFlags] : []),
      ...(file.endsWith('.js') ? [process.execPath] : []),
      link,
      ...args,
    ]
    const child = spawn(command, commandArgs, { env: { PATH: searchPath, HOME: this.root } })
    child.stdin.on('error', () => {}).end('password\n')
    let output = ''
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (chunk) => {
        output += chunk
      })
    const ended = once(child, 'close').then(([code]) => ({ code, output }))
    const hasEnded = () => child.exitCode !== null || child.signalCode !== null
    const stop = (signal: 'SIGTERM' | 'SIGKILL' = 'SIGTERM') => {
      // unshare passes on only its own death.
      if (isContained && signal === 'SIGTERM' && !hasEnded()) {
        const children = readFileSync(`/proc/${child.pid}/task/${child.pid}/children`, 'utf8')
        process.kill(Number.parseInt(children, 10), signal)
      } else child.kill(signal)
      return ended
    }
    this.#kills.push(() => stop('SIGKILL'))
    return { ended, hasEnded, stop, output: () => output }
  }

  /** Resolves when the server is healthy or has exited. */
  async launchServer(program: Program, setting?: Setting) {
    const [endpoint = '', peer] = (await freePorts(2)).map((port) => `127.0.0.1:${port}`)
    const argv = [
      ...['etcd', `--data-dir=${this.dataDir}`, ...this.#walFlags],
      ...[`--listen-client-urls=http://${endpoint}`, `--advertise-client-urls=http://${endpoint}`],
      ...[`--listen-peer-urls=http://${peer}`, '--heartbeat-interval=20', '--election-timeout=200'],
    ]
    const started = this.launch(program, argv, setting)
    const isHealthy = async () => (await fetch(`http://${endpoint}/health`)).ok
    await eventually(
      'the start',
      async () => started.hasEnded() || (await isHealthy()) || undefined,
    )
    return { ...started, endpoint, isHealthy, tsctl: createTsctl({ server: endpoint }).summary }
  }

  /** Starts a server, which must acknowledge a write. */
  async serve(program: Program, setting?: Setting): Promise<Server> {
    const server = await this.launchServer(program, setting)
    expect(server.hasEnded(), server.output()).toBe(false)
    await this.write(server)
    return server
  }

  /** Writes a new key, without the retries of a client. */
  async write({ endpoint }: Server): Promise<void> {
    const key = `key${this.#acknowledgedKeys.length}`
    const body = JSON.stringify({ key: btoa(key) })
    const response = await fetch(`http://${endpoint}/v3/kv/put`, { method: 'POST', body })
    const text = await response.text()
    if (!response.ok) throw new Error(text)
    this.#acknowledgedKeys.push(key)
  }

  /** Checks that the directory starts, and has every write that was acknowledged. */
  async expectIntact(program: Program, setting?: Setting): Promise<void> {
    const server = await this.serve(program, setting)
    const range = { key: Buffer.from('key'), range_end: Buffer.from('kez') }
    const { kvs } = await withMember(server, ({ kv }) => kv.range(range, { deadlineMs: 60_000 }))
    expect(kvs.map(({ key }) => `${key}`)).toEqual(expect.arrayContaining(this.#acknowledgedKeys))
    await server.stop()
  }
}
