// This module lists every command and method of the client that holds a lease, and translates what
// each tells its user into "held" and "lost".
import type { Connection } from '../../../src/connection/connect.js'
import type { Random } from '../../../src/platform/random.js'
import type { Clock } from '../../../src/platform/time/clock.js'
import { openLease } from '../../../src/sdk/client/lease.js'
import { ClientLink } from '../../../src/sdk/client/link.js'
import { acquireLock, campaign } from '../../../src/sdk/client/lock.js'
import { registerKey } from '../../../src/sdk/client/registration.js'
import { runCommandLine } from '../mirror/operator/command-line.js'

export interface HolderDeps {
  readonly connection: Connection
  readonly clock: Clock
  readonly random: Random
  readonly ttlSeconds: number
  /** How long the job of `lock` runs. */
  readonly jobMs: number
  /** Reports that the holder has told its user that the lease is held now. */
  held(how: string): void
  lost(how: string): void
  /** Reports that the holder has finished its work and released the lease. */
  finished(): void
  /** Offers a way to ask whether the lease is held. With `mayGiveUp`, asking can end the lease. */
  offerPoll(poll: { isHeld(): boolean; mayGiveUp: boolean }): void
}

export interface Holder {
  readonly name: string
  /** Whether it waits in the queue of `queueName`. */
  readonly waits?: boolean
  /** Whether it joins the queue again with a new lease, if its lease expires before its turn. */
  readonly requeues?: boolean
  /** Whether it renews an existing lease, and waits for the server after any jump of the clock. */
  readonly onlyRenews?: boolean
  readonly fixedTtlSeconds?: number
  run(deps: HolderDeps): Promise<void>
}

export const queueName = 'queue'

/** Runs a command, and matches its output with the patterns. A failure reports a loss too. */
const command =
  (line: string, patterns: { held?: RegExp; lost?: RegExp }): Holder['run'] =>
  async ({ connection, clock, random, ttlSeconds, jobMs, held, lost, finished }) => {
    const argv = line.replace('TTL', `${ttlSeconds}`).replace('JOB', `job ${jobMs}`).split(' ')
    const print = (text: string): void => {
      if (patterns.held?.test(text)) held(text.trim())
      if (patterns.lost?.test(text)) lost(text.trim())
    }
    const connect = async () => connection
    try {
      await runCommandLine(argv, { clock, random, connect, print, onInterrupt: () => () => {} })
      finished()
    } catch (error) {
      // `lease keep-alive` has printed the end of its lease before this error.
      if (/the lease may still exist/.test(`${error}`)) return finished()
      if (!/session (is )?expired|lost on init|lease not found/.test(`${error}`)) throw error
      lost(`${error}`)
    }
  }

function createLink({ connection }: HolderDeps): ClientLink {
  const link = new ClientLink({ endpoints: [] }, 3_600_000)
  link.connection = async () => connection
  return link
}

type Acquire = (link: ClientLink, ttl: string) => Promise<{ lost: AbortSignal }>

const withSignal =
  (acquire: Acquire): Holder['run'] =>
  async (deps) => {
    const { lost } = await acquire(createLink(deps), `${deps.ttlSeconds}s`)
    deps.held('acquired')
    lost.addEventListener('abort', () => deps.lost(lost.reason.message))
    const reads = [() => !lost.aborted, () => lost.reason === undefined]
    deps.offerPoll({ isHeld: () => reads[deps.random.below(2)]?.() === true, mayGiveUp: true })
  }

const name = Buffer.from(queueName)
const queued = { waits: true, requeues: true }
const job = { held: /job started/, lost: /job terminated/ }

export const holders: readonly Holder[] = [
  {
    name: 'lease keep-alive',
    onlyRenews: true,
    run: command('lease keep-alive 1', { held: /keepalived/, lost: /expired or revoked/ }),
  },
  { name: 'lock', ...queued, run: command('lock --ttl TTL queue', { held: /^queue\// }) },
  { name: 'lock with a job', ...queued, run: command('lock --ttl TTL queue -- JOB', job) },
  { name: 'lock --wait', ...queued, run: command('lock --ttl TTL --wait 99h queue -- JOB', job) },
  {
    name: 'elect',
    ...queued,
    fixedTtlSeconds: 60,
    run: command('elect queue me', { held: /^queue\// }),
  },
  {
    name: 'put --while',
    // The model's calls have no deadline, so a delayed grant must not outlast the command's.
    run: command('put key value --ttl TTL --command-timeout 1h --while -- job 1e12', {
      lost: /writing it again/,
    }),
  },
  { name: 'Etcd.lease', run: withSignal((link, ttl) => openLease(link, ttl, {})) },
  {
    name: 'Etcd.lock',
    waits: true,
    run: withSignal((link, ttl) => acquireLock(link, name, { ttl })),
  },
  {
    name: 'Etcd.elect',
    waits: true,
    run: withSignal((link, ttl) => campaign(link, { name, value: 'me' }, { ttl })),
  },
  {
    name: 'Etcd.register',
    async run(deps) {
      const registration = await registerKey(
        createLink(deps),
        { key: Buffer.from('key'), name: 'key', value: 'value' },
        { ttl: `${deps.ttlSeconds}s`, onChange: (isThere) => isThere || deps.lost('onChange') },
      )
      deps.offerPoll({ isHeld: () => registration.isThere, mayGiveUp: false })
    },
  },
]
