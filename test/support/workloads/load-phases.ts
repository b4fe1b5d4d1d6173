// This module defines the phases of the load test. Each phase generates one kind of load and
// measures the server. A phase fails if a watcher receives incorrect events or a lease misbehaves.
import { cpuSeconds } from '../../../bench/harness/processes.js'
import {
  compact,
  deleteAll,
  grantAll,
  KeepAlive,
  type KeyInterval,
  LoadClient,
  revokeAll,
  WatchCall,
  type Write,
  WriteLog,
  writeAll,
} from './load.js'

export interface LoadSize {
  readonly watchers: number
  readonly leases: number
  readonly writes: number
}

export interface Measurement {
  readonly value: number
  readonly unit: string
  readonly digits: number
}

/** Measurements, keyed by their description. */
export type Measurements = Record<string, Measurement>

export interface LoadTarget {
  readonly port: number
  readonly pid: number
  /** Returns the server's memory use after it has had a chance to release memory. */
  memoryBytes(): Promise<number>
}

const connections = 8
const inFlight = 128
const padding = 'v'.repeat(100)

export async function measureLoad(
  target: LoadTarget,
  load: LoadSize,
  log: (line: string) => void,
): Promise<Measurements> {
  const measurements: Measurements = {}
  await settle(target)
  const baselineBytes = await target.memoryBytes()
  const phases = [holdPhase, sameKeyPhase, oneCallPhase, rangesPhase, keepAlivePhase, expiryPhase]
  for (const phase of phases) {
    Object.assign(measurements, await phase(target, load, log))
    await settle(target)
    const bytes = await target.memoryBytes()
    log(`${phase.name} is over; memory after a compaction: ${mebibytes(bytes)} MiB`)
    measurements['memory after the last compaction'] = memory(bytes)
  }
  return { ...measurements, 'memory after the first compaction': memory(baselineBytes) }
}

const mebibytes = (bytes: number): string => (bytes / 2 ** 20).toFixed(1)
const memory = (bytes: number): Measurement => ({ value: bytes / 2 ** 20, unit: 'MiB', digits: 1 })

/** Calls `run` with new connections and closes them afterwards, even if it fails. */
async function withClient<T>(
  { port }: LoadTarget,
  run: (client: LoadClient, writeLog: WriteLog) => Promise<T>,
): Promise<T> {
  const client = new LoadClient(port, connections)
  try {
    return await run(client, new WriteLog())
  } finally {
    await client.close()
  }
}

/** Brings the server to a baseline state by writing the same thousand keys and compacting. */
function settle(target: LoadTarget): Promise<void> {
  return withClient(target, async (client, writeLog) => {
    const write = (number: number) => ({ key: `level/${number}`, value: padding })
    await writeAll(client, writeLog, { count: 1000, inFlight, write })
    await compact(client, writeLog)
  })
}

/** Returns the server's CPU time and the wall-clock time that `run` takes, in seconds. */
async function timed(
  { pid }: LoadTarget,
  run: () => Promise<void>,
): Promise<{ cpu: number; wall: number }> {
  const [cpu, wall] = [cpuSeconds(pid), performance.now()]
  await run()
  return { cpu: cpuSeconds(pid) - cpu, wall: (performance.now() - wall) / 1000 }
}

function checkWatchers(calls: readonly WatchCall[]): void {
  for (const call of calls) {
    for (const watched of call.watched) {
      const fault = watched.findMismatch()
      if (fault !== undefined) throw new Error(fault)
    }
  }
}

const microseconds = (seconds: number): Measurement => ({
  value: seconds * 1e6,
  unit: 'us',
  digits: 1,
})
const perSecond = (value: number): Measurement => ({ value, unit: '/s', digits: 0 })

/** The number of prefixes over which the first phase spreads its writes. */
const prefixCount = 100
const keysPerPrefix = 100
/** Every twentieth write is a deletion. */
const deletionStride = 20

const prefixName = (prefix: number): string => `hold/${String(prefix).padStart(3, '0')}/`
const prefixInterval = (prefix: number): KeyInterval => ({
  key: prefixName(prefix),
  end: prefixName(prefix).replace(/.$/, '0'),
})
const everything: KeyInterval = { key: 'hold/', end: 'hold0' }

function holdWrite(number: number): Write & { lease?: bigint } {
  const keyCount = prefixCount * keysPerPrefix
  const index = (number * 4099) % keyCount
  const key = `${prefixName(index % prefixCount)}${Math.floor(index / prefixCount)}`
  const isDeletion = number >= keyCount && number % deletionStride === 0
  if (isDeletion) return { key, value: undefined }
  return { key, value: `${number} ${padding}` }
}

/** Opens `count` watchers: half on a stream each, and half in groups of fifty per stream. */
async function openHoldWatchers(
  client: LoadClient,
  writeLog: WriteLog,
  count: number,
): Promise<WatchCall[]> {
  const intervals = Array.from({ length: count }, (_, at) => prefixInterval(at % prefixCount))
  const dedicated = intervals.slice(0, count / 2).map((interval) => [interval])
  const shared = intervals.slice(count / 2)
  const calls = [...dedicated]
  for (let at = 0; at < shared.length; at += 50) calls.push(shared.slice(at, at + 50))
  const open: WatchCall[] = []
  for (const call of calls) open.push(await WatchCall.open(client, writeLog, call))
  return open
}

/**
 * Keeps watchers and leases open during all writes. Each lease has a key and is renewed about once
 * a second. One watcher of all keys does not read until the others have received all events.
 */
function holdPhase(
  target: LoadTarget,
  load: LoadSize,
  log: (line: string) => void,
): Promise<Measurements> {
  return withClient(target, async (client, writeLog) => {
    const slowClient = new LoadClient(target.port, 1)
    const ids = Array.from({ length: load.leases }, (_, at) => BigInt(at + 1))
    await grantAll(client, ids, 60)
    const keepAlive = new KeepAlive(client, ids, 10)
    const calls = await openHoldWatchers(client, writeLog, load.watchers)
    const slow = await WatchCall.open(slowClient, writeLog, [everything])
    calls.push(await WatchCall.open(client, writeLog, [everything]))
    for (const call of calls) call.read()
    let isDone = false
    let rounds = 0
    const renewals = renewUntil(keepAlive, () => {
      rounds++
      return isDone
    })
    const write = (number: number) => {
      const baseWrite = holdWrite(number)
      return baseWrite.value === undefined
        ? baseWrite
        : { ...baseWrite, lease: ids[number % ids.length] ?? 0n }
    }
    const { cpu, wall } = await timed(target, async () => {
      await writeAll(client, writeLog, { count: load.writes, inFlight, write })
      await Promise.all(calls.map((call) => call.complete(writeLog)))
    })
    isDone = true
    await renewals
    log(`the others were told all, the slow one ${slow.watched[0]?.count}; it begins to read`)
    slow.read()
    await slow.complete(writeLog)
    checkWatchers([...calls, slow])
    for (const call of [...calls, slow]) call.close()
    await revokeAll(client, ids)
    keepAlive.close()
    await slowClient.close()
    return {
      'held: writes': perSecond(writeLog.size / wall),
      'held: processor time a write': microseconds(cpu / writeLog.size),
      'held: renewals': perSecond((rounds * load.leases) / wall),
    }
  })
}

async function renewUntil(keepAlive: KeepAlive, isDone: () => boolean): Promise<void> {
  for (;;) {
    const gone = await keepAlive.round()
    if (gone.length > 0) throw new Error(`${gone.length} leases are gone in spite of renewals`)
    if (isDone()) return
    await new Promise((resolve) => setTimeout(resolve, 1000))
  }
}

/** The number of events delivered in a phase in which all watchers watch one key. */
const fanOutEvents = 300_000

/** All watchers watch the same key, each on its own stream. */
function sameKeyPhase(target: LoadTarget, { watchers }: LoadSize): Promise<Measurements> {
  return fanOut(
    target,
    Array.from({ length: watchers }, () => 1),
  ).then((measurement) => ({
    'one key, a call each: an event': measurement,
  }))
}

/** All watchers watch the same key on one stream, as etcd clients that share a connection do. */
function oneCallPhase(target: LoadTarget, { watchers }: LoadSize): Promise<Measurements> {
  return fanOut(target, [watchers]).then((measurement) => ({
    'one key, one call: an event': measurement,
  }))
}

/** Measures the CPU time per event. `calls` holds the number of watchers on each stream. */
function fanOut(target: LoadTarget, calls: readonly number[]): Promise<Measurement> {
  return withClient(target, async (client, writeLog) => {
    const interval = { key: 'fan', end: 'fao' }
    const open: WatchCall[] = []
    for (const count of calls) {
      open.push(await WatchCall.open(client, writeLog, Array(count).fill(interval)))
    }
    for (const call of open) call.read()
    const watchers = calls.reduce((sum, count) => sum + count, 0)
    const count = Math.ceil(fanOutEvents / watchers)
    const write = (number: number) => ({ key: 'fan', value: `${number} ${padding}` })
    const { cpu } = await timed(target, async () => {
      await writeAll(client, writeLog, { count, inFlight: 4, write })
      await Promise.all(open.map((call) => call.complete(writeLog)))
    })
    checkWatchers(open)
    for (const call of open) call.close()
    return microseconds(cpu / (count * watchers))
  })
}

/** The number of writes in the ranges phase, made once without watchers and once with them. */
const rangeWrites = 20_000
/** The number of keys in a range, and the offset from one range to the next. */
const rangeKeys = 50
const rangeStep = 10

/** Watches overlapping ranges, so that each key is in five of them. */
function rangesPhase(target: LoadTarget, { watchers }: LoadSize): Promise<Measurements> {
  const name = (index: number): string => `range/${String(index).padStart(6, '0')}`
  const keyCount = watchers * rangeStep
  const write = (number: number) => ({
    key: name((number * 4099) % keyCount),
    value: `${number} ${padding}`,
  })
  return withClient(target, async (client, writeLog) => {
    const options = { count: rangeWrites, inFlight, write }
    const unwatched = await timed(target, () => writeAll(client, writeLog, options))
    const watchedLog = new WriteLog()
    const intervals = Array.from({ length: watchers }, (_, at) => ({
      key: name(at * rangeStep),
      end: name(at * rangeStep + rangeKeys),
    }))
    const calls = await Promise.all(
      intervals.map((each) => WatchCall.open(client, watchedLog, [each])),
    )
    for (const call of calls) call.read()
    const watched = await timed(target, async () => {
      await writeAll(client, watchedLog, options)
      await Promise.all(calls.map((call) => call.complete(watchedLog)))
    })
    checkWatchers(calls)
    for (const call of calls) call.close()
    await deleteAll(client, { key: 'range/', end: 'range0' })
    return {
      'ranges: processor time a write, unwatched': microseconds(unwatched.cpu / rangeWrites),
      'ranges: processor time a write, watched': microseconds(watched.cpu / rangeWrites),
    }
  })
}

const keepAliveRounds = 10

/** Renews leases over ten streams as fast as the server responds. */
function keepAlivePhase(target: LoadTarget, { leases }: LoadSize): Promise<Measurements> {
  return withClient(target, async (client) => {
    const ids = Array.from({ length: leases }, (_, at) => BigInt(at + 1))
    await grantAll(client, ids, 600)
    const keepAlive = new KeepAlive(client, ids, 10)
    const { cpu, wall } = await timed(target, async () => {
      for (let round = 0; round < keepAliveRounds; round++) await keepAlive.round()
    })
    keepAlive.close()
    await revokeAll(client, ids)
    const count = leases * keepAliveRounds
    return {
      'renewals alone': perSecond(count / wall),
      'renewals alone: processor time of one': microseconds(cpu / count),
    }
  })
}

/**
 * This is long enough to attach a key to every lease before the first one expires, even on a busy
 * machine.
 */
const expiryTtlSeconds = 30

/** Lets leases with one key each expire together, while a watcher receives every deletion. */
function expiryPhase(target: LoadTarget, { leases }: LoadSize): Promise<Measurements> {
  return withClient(target, async (client, writeLog) => {
    const ids = Array.from({ length: leases }, (_, at) => BigInt(at + 1))
    await grantAll(client, ids, expiryTtlSeconds)
    const interval = { key: 'expiry/', end: 'expiry0' }
    const call = await WatchCall.open(client, writeLog, [interval])
    call.read()
    const write = (number: number) => ({
      key: `expiry/${number}`,
      value: padding,
      lease: ids[number] ?? 0n,
    })
    await writeAll(client, writeLog, { count: leases, inFlight, write })
    await call.waitForEvents(leases + 1)
    const { cpu, wall } = await timed(target, () => call.waitForEvents(2 * leases))
    call.close()
    return {
      'expiry: leases revoked': perSecond(leases / wall),
      'expiry: processor time a lease': microseconds(cpu / leases),
    }
  })
}
