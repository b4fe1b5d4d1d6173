// This module starts each long-running command and each long-lived object of the client library,
// and knows how to check that it still works. The test writes the keys /data/1, /data/2 and so on.
import { expect } from 'vitest'
import { type Connection, connect } from '../../../src/connection/connect.js'
import { prefixRange } from '../../../src/protocol/etcd/key-range.js'
import type { Etcd } from '../../../src/sdk/client/etcd.js'
import { type LiveRun, liveRun } from '../../support/cli/live-run.js'
import { run } from '../../support/cli/run.js'
import { isScheduledTier } from '../../support/runner/repetitions.js'
import { eventually } from '../../support/servers/cluster.js'
import { createWebUiCaller } from '../../support/servers/web-ui-server.js'

/** The TTL of the workers' leases. Only the scheduled tier waits for it to pass. */
export const leaseTtlSeconds = isScheduledTier ? 30 : 3600

export interface WorkerDeps {
  /** A name that is unique in the test, for keys and folders. */
  readonly id: string
  readonly folder: string
  /** The context of the worker's user, and the variables that select it. */
  readonly context: string
  readonly env: Record<string, string>
  readonly root: Connection
  createClient(): Etcd
}

export interface Worker {
  /** Throws unless the worker is working, and has each of these keys. */
  check(keys: readonly string[]): Promise<void> | void
  /** Returns what the worker has reported if it has given up, and otherwise undefined. */
  failure(): string | undefined
  /** Returns what the worker has printed on standard error. */
  messages?(): string
  /** Stops the worker, and checks the result that it gives only at its end. */
  stop(): Promise<unknown>
}

type StartWorker = (deps: WorkerDeps) => Promise<Worker>

const keysIn = (text: string): string[] => text.match(/\/data\/\d+/g) ?? []

/** Gives every new lease the workers' TTL, because `elect` has no flag for it. */
function withWorkerLeases(connection: Connection): Connection {
  const { lease } = connection
  const grant = lease.leaseGrant.bind(lease)
  lease.leaseGrant = (request, options) =>
    grant({ ...request, TTL: String(leaseTtlSeconds) }, options)
  return Object.defineProperty(connection, 'lease', { value: lease })
}

function startCommand(line: string, { env }: WorkerDeps): LiveRun & Omit<Worker, 'check'> {
  // Some commands leave signals to the system. They end when their connections are canceled.
  const killed = new AbortController()
  const running = liveRun(
    line.split(' '),
    { ...env, PATH: process.env.PATH ?? '' },
    {
      async connect(options, deps) {
        const signal = AbortSignal.any([deps.signal ?? [], killed.signal].flat())
        return withWorkerLeases(await connect(options, { ...deps, signal }))
      },
    },
  )
  let code: number | undefined
  void running.code.then((result) => {
    code = result
  })
  return {
    ...running,
    failure: () => (code === undefined ? undefined : `exit code ${code}: ${running.stderr()}`),
    messages: running.stderr,
    stop() {
      running.interrupt('SIGTERM')
      killed.abort()
      return running.code
    },
  }
}

const read = async ({ root }: WorkerDeps, prefix: string) =>
  (await root.kv.range(prefixRange(Buffer.from(prefix)))).kvs

/** Returns a check that the key under /held/ID is still the one that the worker wrote first. */
async function checkHeld(deps: WorkerDeps): Promise<Worker['check']> {
  const readKey = async () => (await read(deps, `/held/${deps.id}`))[0]
  const first = await eventually(`the key of ${deps.id}`, readKey)
  const { grantedTTL } = await deps.root.lease.leaseTimeToLive({ ID: first.lease })
  expect(grantedTTL, `the TTL of ${deps.id}`).toBe(String(leaseTtlSeconds))
  return async () => expect(await readKey()).toEqual(first)
}

const holder =
  (line: string): StartWorker =>
  async (deps) => ({
    ...startCommand(line.replace('KEY', `/held/${deps.id}`), deps),
    check: await checkHeld(deps),
  })

const watcher =
  (flags: string): StartWorker =>
  async (deps) => {
    const command = startCommand(`watch /data/ --prefix ${flags}`.replace('DIR', deps.folder), deps)
    return { ...command, check: (keys) => expect(keysIn(command.stdout())).toEqual(keys) }
  }

const copier =
  (line: string): StartWorker =>
  async (deps) => {
    const prefix = `/copy/${deps.id}/data/`
    return {
      ...startCommand(line.replace('COPY', prefix).replace('CONTEXT', deps.context), deps),
      async check(keys) {
        const copied = (await read(deps, prefix)).flatMap(({ key }) => keysIn(`${key}`))
        expect(copied.sort()).toEqual([...keys].sort())
      },
    }
  }

const waiter =
  (line: string): StartWorker =>
  async (deps) => {
    const key = Buffer.from(`/awaited/${deps.id}`)
    const command = startCommand(line.replace('KEY', `${key}`), deps)
    return {
      ...command,
      check() {},
      async stop() {
        if (command.failure() !== undefined) return
        await deps.root.kv.put({ key })
        expect([await command.code, command.stderr()]).toSatisfy(
          ([code, text]) => code === 0 || /authentication failed/.test(text),
        )
      },
    }
  }

export const commandWorkers: Readonly<Record<string, StartWorker>> = {
  watch: watcher('--rev=1'),
  resumableWatch: watcher('--initial --state=DIR.state'),
  wait: waiter('wait KEY --timeout=0'),
  lock: holder(`lock KEY --ttl=${leaseTtlSeconds}`),
  elect: holder('elect KEY proposal'),
  putWhile: holder(`put KEY v --ttl=${leaseTtlSeconds} --while -- sleep 600`),
  makeMirror: copier('make-mirror CONTEXT --prefix=/data/ --dest-prefix=COPY'),
  mirrorFollow: copier('mirror follow /data/ COPY --to=CONTEXT'),
  async electListen(deps) {
    // The election has one candidate, whose proposal is the last key.
    const command = startCommand('elect --listen /latest', deps)
    return {
      ...command,
      check: (keys) => expect(keysIn(command.stdout()).at(-1)).toBe(keys.at(-1)),
    }
  },
  async keepAlive(deps) {
    const { ID: lease } = await deps.root.lease.leaseGrant({ TTL: String(leaseTtlSeconds) })
    await deps.root.kv.put({ key: Buffer.from(`/held/${deps.id}`), lease })
    const command = startCommand(`lease keep-alive ${BigInt(lease).toString(16)}`, deps)
    await command.waitForOutput(/keepalived/)
    return { ...command, check: await checkHeld(deps) }
  },
  async backupFollow(deps) {
    const command = startCommand(`backup follow ${deps.folder}`, deps)
    await command.waitForOutput(/took a snapshot/)
    return {
      ...command,
      async check(keys) {
        const args = ['get', '/data/', '--prefix', '--keys-only', '--from', deps.folder]
        expect(keysIn(`${(await run(args)).stdout}`).sort()).toEqual([...keys].sort())
      },
    }
  },
  async top(deps) {
    const command = startCommand('top /data/ --for=1h', deps)
    return {
      ...command,
      check() {},
      async stop() {
        await command.stop()
        expect(command.stdout() + command.stderr()).toMatch(/\/data\/|authentication failed/)
      },
    }
  },
  // `browse` has the same session as `ui`. Like both, this worker reloads if an update has no rows.
  async ui(deps) {
    const command = startCommand('ui --no-open', deps)
    await command.waitForOutput(/#token=\S+\n/)
    const address = command.stdout().trim()
    const [origin, token = ''] = address.split('/#token=')
    const call = createWebUiCaller(address)
    await call('start', {})
    const headers = { 'x-tsctl-token': token, 'content-type': 'application/json' }
    const { body } = await fetch(`${origin}/stream/live`, { method: 'POST', headers, body: '{}' })
    let received = (await read(deps, '/data/')).map(({ key }) => key).join()
    let failure: string | undefined
    const follow = async (): Promise<void> => {
      for await (const chunk of body ?? []) {
        const text = Buffer.from(chunk).toString()
        received += text
        if (!/"revision"/.test(text) || /"rows"/.test(text)) continue
        await call('levels', { prefix: '/', at: undefined }).catch((error: Error) => {
          failure = error.message
        })
      }
    }
    follow().catch(() => {})
    return {
      ...command,
      check: (keys) => expect(new Set(keysIn(received))).toEqual(new Set(keys)),
      failure: () => failure ?? command.failure(),
    }
  },
}

/** Returns the messages of an error and its causes. */
const describe = (error: unknown): string =>
  error instanceof Error ? `${error.message}: ${describe(error.cause)}` : ''

export const clientLibraryWorkers: Readonly<Record<string, StartWorker>> = {
  async clientWatch({ createClient }) {
    const etcd = createClient()
    const received = [...(await etcd.getAll('/data/')).keys()]
    const changes = etcd.watch('/data/')
    await changes.ready()
    let failure: string | undefined
    const follow = async (): Promise<void> => {
      for await (const { key } of changes) received.push(key)
    }
    follow().catch((error: unknown) => {
      failure = describe(error)
    })
    return {
      check: (keys) => expect(received).toEqual(keys),
      failure: () => failure,
      stop: () => etcd.close(),
    }
  },
  async clientCache({ createClient }) {
    const etcd = createClient()
    let failure: string | undefined
    const onError = (error: unknown): void => {
      failure = describe(error)
    }
    const cache = await etcd.cache('/data/', { onError })
    return {
      check: (keys) => expect(keys.filter((key) => !cache.has(key))).toEqual([]),
      failure: () => failure,
      stop: () => etcd.close(),
    }
  },
  async clientLock(deps) {
    const etcd = deps.createClient()
    const { lost } = await etcd.lock(`/held/${deps.id}`, { ttl: `${leaseTtlSeconds}s` })
    return {
      check: await checkHeld(deps),
      failure: () => (lost.aborted ? describe(lost.reason) : undefined),
      stop: () => etcd.close().catch(() => {}),
    }
  },
  async clientRegistration(deps) {
    const etcd = deps.createClient()
    let failure: string | undefined
    const onWarning = (warning: Error): void => {
      if (warning.message.includes(`/held/${deps.id}`)) failure = describe(warning)
    }
    process.on('warning', onWarning)
    await etcd.register(`/held/${deps.id}`, 'v', { ttl: `${leaseTtlSeconds}s` })
    return {
      check: await checkHeld(deps),
      failure: () => failure,
      stop: () =>
        etcd
          .close()
          .finally(() => process.off('warning', onWarning))
          .catch(() => {}),
    }
  },
}
