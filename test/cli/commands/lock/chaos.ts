// This module runs several `lock` commands around jobs with child processes, and injects signals,
// stalled readers and outages. It needs Linux and a build.
//
// The kernel is the judge. Each job takes an flock(2) lock on a descriptor that all its processes
// inherit, so that lock is free exactly when the last of them has exited. A job that cannot take it
// overlaps with an earlier one.
import { type ChildProcess, spawn } from 'node:child_process'
import { existsSync } from 'node:fs'
import { appendFile, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { startCuttingProxy } from '../../../support/network/cutting-proxy.js'
import { programArgv } from '../../../support/programs/program.js'
import {
  isBlocking,
  openStalledOutput,
  stalledOutputKinds,
} from '../../../support/programs/stalled-output.js'
import { eventually } from '../../../support/servers/cluster.js'
import { seededRandom } from '../../../support/values/seeded-random.js'
import { queueKeys } from '../queue-keys.js'

/** Each worker reports that it runs, and then works until the directory of the run is removed. */
const scripts = {
  'job.sh': `exec 9>"$LANE.flock"
    flock -w "$TOLERANCE" 9 || echo "overlap with $PREVIOUS" >>"$DIR/findings"
    eval "$1"
    exit 0`,
  'worker.sh': `trap "$2" TERM HUP
    touch "$3"
    while [ -d "$1" ]; do sleep 0.1; done`,
  'relay.sh': `[ "$1" -gt 0 ] && sh "$0" $(($1 - 1)) &`,
}

const worker = (trap: string): string => `sh "$DIR/worker.sh" "$DIR" '${trap}' "$READY"`
const slowWorker = worker('sleep 0.3; exit')

const jobs = {
  'a child': slowWorker,
  'an orphan': `(${slowWorker} &); sh "$DIR/worker.sh" "$DIR" - /dev/null`,
  'a child that forks when it is signaled': worker('sleep 0.3 & exit'),
  'a chain of short processes': worker('sh "$DIR/relay.sh" 100; exit'),
  'a child that ignores signals': worker(''),
  'a child without environment': `env -i PATH="$PATH" ${slowWorker}`,
}

const signalFaults = ['SIGTERM', 'SIGHUP', 'SIGINT', 'SIGTERM for the group'] as const
const outageFaults = ['refused connections', 'a silent network'] as const

interface Scenario {
  readonly job: keyof typeof jobs
  readonly fault: (typeof signalFaults)[number] | (typeof outageFaults)[number]
  readonly output: 'ignore' | (typeof stalledOutputKinds)[number]
  readonly ttlSeconds: number
  /** The interval at which SIGTERM follows the first signal, as from an impatient user. */
  readonly repeatMs: number
}

export interface LockChaosOptions {
  readonly port: number
  readonly seed: number
  /** The number of locks that are contended at the same time. */
  readonly laneCount: number
  /** The TTLs of the holders that suffer an outage. */
  readonly ttlsSeconds: readonly number[]
  /** The overlap after an outage that is blamed on a busy machine, whose timers are late. */
  readonly outageToleranceSeconds: number
}

/** Describes each job that overlapped with the next one, or whose writes would have failed. */
export async function runLockChaos(options: LockChaosOptions): Promise<string[]> {
  const dir = await mkdtemp(path.join(tmpdir(), 'lock-chaos-'))
  try {
    for (const [name, text] of Object.entries(scripts)) await writeFile(path.join(dir, name), text)
    const lanes = planLanes(options)
    await Promise.all(lanes.map((lane, index) => runLane(lane, { ...options, dir, index })))
    const findings = await readFile(path.join(dir, 'findings'), 'utf8').catch(() => '')
    return findings.split('\n').filter((line) => line !== '')
  } finally {
    await rm(dir, { recursive: true, maxRetries: 5 })
  }
}

/** Each lock has two holders that get a signal and one that is cut off, in a random order. */
function planLanes({ seed, laneCount, ttlsSeconds }: LockChaosOptions): Scenario[][] {
  const random = seededRandom(seed)
  const shuffle = <T>(items: readonly T[]): T[] => {
    const rest = [...items]
    return items.flatMap(() => rest.splice(random(rest.length), 1))
  }
  /** Draws without replacement, so that a short run covers every item. */
  const createDeck = <T>(items: readonly T[]): (() => T) => {
    let rest: T[] = []
    return () => {
      if (rest.length === 0) rest = shuffle(items)
      return rest.pop() as T // The deck has just been refilled if it was empty.
    }
  }
  const drawJob = createDeck(Object.keys(jobs) as Scenario['job'][])
  const drawOutput = createDeck(['ignore', ...stalledOutputKinds] as const)
  const drawSignal = createDeck(signalFaults)
  const drawOutage = createDeck(outageFaults)
  const drawTtl = createDeck(ttlsSeconds)
  const plan = (fault: Scenario['fault'], job: Scenario['job'], ttlSeconds: number): Scenario => {
    // A job must run for a second before such a child is known to the supervisor.
    const isUntraceable = fault === 'SIGTERM for the group' && job === 'a child without environment'
    const repeatMs = 400 + random(600)
    return {
      job,
      fault: isUntraceable ? 'SIGTERM' : fault,
      output: drawOutput(),
      ttlSeconds,
      repeatMs,
    }
  }
  return Array.from({ length: laneCount }, (_, index) =>
    shuffle([
      plan(drawSignal(), drawJob(), 60),
      plan(drawSignal(), drawJob(), 60),
      // Only a job that ignores SIGTERM shows whether SIGKILL comes in time.
      plan(drawOutage(), index === 0 ? 'a child that ignores signals' : drawJob(), drawTtl()),
    ]),
  )
}

type LaneOptions = LockChaosOptions & { dir: string; index: number }

const isOutage = ({ fault }: Scenario): boolean => outageFaults.some((outage) => outage === fault)

/** Queues the holders of one lock in order, and a last one that only checks for an overlap. */
async function runLane(scenarios: readonly Scenario[], options: LaneOptions): Promise<void> {
  const { dir, port } = options
  const name = `${path.basename(dir)}-${options.index}`
  const queue = { name, env: { ETCDCTL_ENDPOINTS: `127.0.0.1:${port}` } }
  const cleanups: (() => unknown)[] = []
  const seenKeys = new Set<string>()

  async function start(position: number) {
    const [previous, scenario] = [scenarios[position - 1], scenarios[position]]
    const file = path.join(dir, `${options.index}-${position}`)
    const proxy = await startCuttingProxy({ target: { host: '127.0.0.1', port } })
    cleanups.push(() => proxy[Symbol.asyncDispose]())
    const kind = scenario?.output ?? 'ignore'
    const stalled = kind === 'ignore' ? undefined : await openStalledOutput(kind, `${file}.out`)
    cleanups.push(() => stalled?.[Symbol.dispose]())
    const output = stalled?.descriptor ?? 'ignore'
    const env = {
      PATH: process.env.PATH,
      DIR: dir,
      LANE: path.join(dir, name),
      READY: `${file}.ready`,
      PREVIOUS: JSON.stringify(previous),
      TOLERANCE: `${previous && isOutage(previous) ? options.outageToleranceSeconds : 0}`,
    }
    // A shell reports a child that a signal has ended, and would wait for the stalled reader.
    const job = scenario === undefined ? 'touch "$READY"' : `exec 2>&-; ${jobs[scenario.job]}`
    const [program = '', ...args] = programArgv()
    args.push('lock', name, `--endpoints=127.0.0.1:${proxy.port}`)
    args.push(`--ttl=${scenario?.ttlSeconds ?? 60}`, '--', 'sh', path.join(dir, 'job.sh'), job)
    const child = spawn(program, args, { env, stdio: ['ignore', output, output], detached: true })
    cleanups.push(() => signalGroup(child, 'SIGKILL'))
    const isReady = (): boolean => existsSync(env.READY)
    await eventually(`holder ${position} of ${name} is in the queue`, async () => {
      const newKeys = (await queueKeys(queue)).filter((key) => !seenKeys.has(key))
      for (const key of newKeys) seenKeys.add(key)
      return newKeys.length > 0 || isReady() || undefined
    })
    return { scenario, child, proxy, stalled, isReady }
  }

  try {
    let holder = await start(0)
    await eventually(`the first job of ${name} runs`, async () => holder.isReady() || undefined)
    const waiters = []
    for (let position = 1; position <= scenarios.length; position++)
      waiters.push(await start(position))
    for (const next of waiters) {
      const { scenario, child, proxy, stalled } = holder
      if (scenario === undefined) break
      const { fault, repeatMs } = scenario
      if (fault === 'a silent network') proxy.stall()
      else if (fault === 'refused connections') proxy.refuse()
      else if (fault === 'SIGTERM for the group') signalGroup(child, 'SIGTERM')
      else child.kill(fault)
      // The proxy would forward a new connection, so a silent network must stall those too.
      const repeat = isOutage(scenario)
        ? setInterval(() => proxy.stall(), 10)
        : setInterval(() => child.kill('SIGTERM'), repeatMs)
      await eventually(`the lock passes on after ${JSON.stringify(scenario)}`, async () => {
        return next.isReady() || undefined
      }).finally(() => clearInterval(repeat))
      if (stalled !== undefined && !isBlocking(stalled))
        await appendFile(path.join(dir, 'findings'), `non-blocking ${scenario.output}: ${name}\n`)
      holder = next
    }
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup()
  }
}

function signalGroup({ pid }: ChildProcess, signal: NodeJS.Signals): void {
  try {
    if (pid !== undefined) process.kill(-pid, signal)
  } catch {
    // All processes of the group have exited.
  }
}
