// Property tests of plans (the writes that a command such as `rollback` computes and then executes)
// on random stores. A rollback restores exactly the earlier state, an interrupted plan reaches the
// same state when it is run again, and no concurrent write is lost.
import fc from 'fast-check'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Connection } from '../../../../src/connection/connect.js'
import { withUnknownOutcome } from '../../../../src/connection/errors.js'
import { EtcdError } from '../../../../src/protocol/etcd/rpc-errors.js'
import { RpcError, Status } from '../../../../src/protocol/grpc/status.js'
import { run } from '../../../support/cli/run.js'
import { open } from '../../../support/clients/connecting.js'
import { repetitions } from '../../../support/runner/repetitions.js'
import { suiteServer } from '../../../support/servers/suite-server.js'

/** This limit is so small that a plan for a handful of keys needs several transactions. */
const operationsMax = 2

const server = suiteServer({ config: { maxTxnOps: operationsMax } })
let real: Connection
beforeAll(async () => {
  real = await open(server.endpoint)
})
afterAll(() => real.close())

/** Maps keys to values, both as Latin-1 strings. */
type Store = Record<string, string>

async function readState(prefix = ''): Promise<Store> {
  const all = { key: Buffer.of(0), range_end: Buffer.of(0) }
  const { kvs } = await real.kv.range(all)
  const entries = kvs.map(({ key, value }) => [key.toString('latin1'), value.toString('latin1')])
  return underPrefix(Object.fromEntries(entries), prefix)
}

/** Filters by a prefix as the commands interpret it: the key itself and all keys under it. */
const underPrefix = (store: Store, prefix: string): Store => {
  const isWithin = (key: string): boolean => key === prefix || key.startsWith(`${prefix}/`)
  return Object.fromEntries(Object.entries(store).filter(([key]) => prefix === '' || isWithin(key)))
}

interface Write {
  key: string
  /** The value to put, or undefined to delete the key. */
  value: string | undefined
}

/** Executes a write and returns the revision after it. */
async function executeWrite({ key: text, value }: Write): Promise<number> {
  const key = Buffer.from(text, 'latin1')
  const { header } =
    value === undefined
      ? await real.kv.deleteRange({ key })
      : await real.kv.put({ key, value: Buffer.from(value, 'latin1') })
  return Number(header?.revision)
}

async function executeWrites(writes: readonly Write[]): Promise<number> {
  let revision = 0
  for (const write of writes) revision = await executeWrite(write)
  return revision
}

/** Deletes all keys and returns the revision after that. */
async function clearStore(): Promise<number> {
  const { header } = await real.kv.deleteRange({ key: Buffer.of(0), range_end: Buffer.of(0) })
  return Number(header?.revision)
}

type Txn = Connection['kv']['txn']

/** Runs a command on a connection whose transactions go through `txn`. */
async function runWithTxn(args: readonly string[], txn: Txn = (...call) => real.kv.txn(...call)) {
  const { code, stdout, stderr } = await run([...args, '--yes'], {
    connection: () => ({
      rangeRaw: real.rangeRaw.bind(real),
      manyRanges: real.manyRanges.bind(real),
      pastEvents: real.pastEvents.bind(real),
      kv: { txn, range: real.kv.range.bind(real.kv) },
      lease: real.lease,
      auth: real.auth,
    }),
  })
  return { code, output: stdout.toString().trimEnd(), stderr }
}

const keys = ['app', 'app/a', 'app/b', 'app/b/c', 'app/\xff\x00', 'application', 'b', '\xff\xff']
const key = fc.constantFrom(...keys)
const value = fc.constantFrom('', '1', '2', '\xff\n')
const write = fc.record({ key, value: fc.option(value, { nil: undefined, freq: 3 }) })
const writes = fc.array(write, { minLength: 1, maxLength: 12 })
const prefix = fc.constantFrom('', 'app', 'app/b')
const settings = { seed: 14, numRuns: repetitions({ always: 5, all: 25 }) }

test('rollback --prune restores a prefix, and a second run has nothing to change', async () => {
  await fc.assert(
    fc.asyncProperty(writes, writes, prefix, async (first, later, chosenPrefix) => {
      await clearStore()
      const targetRevision = await executeWrites(first)
      const before = await readState(chosenPrefix)
      await executeWrites(later)
      const rest = await readState()
      const args = [
        'rollback',
        chosenPrefix,
        '--from',
        String(targetRevision),
        '--prune',
        '--force',
      ]
      expect((await runWithTxn(args)).code).toBe(0)
      expect(await readState(chosenPrefix)).toEqual(before)
      const others = Object.entries(rest).filter(
        ([one]) => !(one in underPrefix({ [one]: '' }, chosenPrefix)),
      )
      expect(await readState()).toEqual({ ...Object.fromEntries(others), ...before })
      expect((await runWithTxn(args)).output).toBe('nothing to change')
    }),
    settings,
  )
})

test('rollback --changes restores every key that has not been changed since', async () => {
  await fc.assert(
    fc.asyncProperty(writes, writes, writes, async (first, undone, later) => {
      await clearStore()
      const from = await executeWrites(first)
      const before = await readState()
      const to = await executeWrites(undone)
      const changed = await readState()
      fc.pre(to > from)
      const end = await executeWrites(later)
      const now = await readState()
      const touched = end > to ? await changedSince(to) : new Set<string>()
      const isLeft = (one: string) => changed[one] !== before[one] && now[one] !== before[one]
      const { code } = await runWithTxn(['rollback', '--changes', `${from + 1}-${to}`])
      expect(code).toBe([...touched].some(isLeft) ? 7 : 0)
      const expected = keys.flatMap((one) => {
        const expectedValue = (touched.has(one) ? now : before)[one]
        return expectedValue === undefined ? [] : [[one, expectedValue] as const]
      })
      expect(await readState()).toEqual(Object.fromEntries(expected))
    }),
    settings,
  )
})

test('rollback --changes with several ranges equals the union of the individual rollbacks', async () => {
  const plan = async (chosenPrefix: string, spans: string): Promise<string[]> => {
    const args = [
      'rollback',
      chosenPrefix,
      '--changes',
      spans,
      '--dry-run',
      '--diff',
      '-w',
      'jsonl',
    ]
    const { code, output } = await runWithTxn(args)
    expect(code).toBe(0)
    return output.split('\n').filter((line) => line.startsWith('{'))
  }
  const turns = fc.array(fc.tuple(writes, fc.boolean()), { minLength: 3, maxLength: 7 })
  let changeCount = 0
  await fc.assert(
    fc.asyncProperty(turns, prefix, async (all, chosenPrefix) => {
      let revision = await clearStore()
      const spans: string[] = []
      for (const [some, isUndone] of all) {
        const last = await executeWrites(some.slice(0, 3))
        if (isUndone && last > revision) spans.push(`${revision + 1}-${last}`)
        revision = Math.max(revision, last)
      }
      fc.pre(spans.length > 1)
      const expected = (await Promise.all(spans.map((span) => plan(chosenPrefix, span)))).flat()
      expect((await plan(chosenPrefix, spans.join())).sort()).toEqual(expected.sort())
      changeCount += expected.length
    }),
    { ...settings, numRuns: repetitions({ always: 4, all: 40 }) },
  )
  expect(changeCount).toBeGreaterThan(0)
})

/** Returns the keys that were put or deleted after `revision`. */
async function changedSince(revision: number): Promise<Set<string>> {
  const all = { key: Buffer.of(0), range_end: Buffer.of(0) }
  const older = await real.kv.range({ ...all, revision: String(revision) })
  const newer = await real.kv.range(all)
  const changes = (some: typeof older): Map<string, string> =>
    new Map(some.kvs.map((kv) => [kv.key.toString('latin1'), kv.mod_revision]))
  const [before, after] = [changes(older), changes(newer)]
  return new Set(keys.filter((one) => before.get(one) !== after.get(one)))
}

test('a plan interrupted at any transaction ends in the same state when run again', async () => {
  const stop = fc.record({ at: fc.nat({ max: 12 }), isDone: fc.boolean() })
  await fc.assert(
    fc.asyncProperty(writes, writes, stop, async (first, later, { at, isDone }) => {
      await clearStore()
      const targetRevision = await executeWrites(first)
      const before = await readState()
      await executeWrites(later)
      const args = ['rollback', '', '--from', String(targetRevision), '--prune', '--force']
      let count = 0
      const interrupted = await runWithTxn(args, async (...call) => {
        // The last transaction may be applied even though its response is lost.
        if (count++ < at) return real.kv.txn(...call)
        if (isDone && count === at + 1) await real.kv.txn(...call)
        throw new EtcdError('noLeader')
      })
      if (count > at) expect(interrupted.code).toBe(1)
      expect((await runWithTxn(args)).code).toBe(0)
      expect(await readState()).toEqual(before)
    }),
    settings,
  )
})

test('a lost response neither stops a plan nor causes a duplicate write', async () => {
  await fc.assert(
    fc.asyncProperty(writes, writes, fc.nat({ max: 8 }), async (first, later, lostIndex) => {
      await clearStore()
      const targetRevision = await executeWrites(first)
      const before = await readState()
      await executeWrites(later)
      let count = 0
      const cause = new RpcError(Status.unavailable, 'etcdserver: request timed out')
      const args = ['rollback', '', '--from', String(targetRevision), '--prune', '--force']
      const { code } = await runWithTxn(args, async (...call) => {
        const response = await real.kv.txn(...call)
        if (count++ === lostIndex) throw withUnknownOutcome(new EtcdError('timeout', { cause }))
        return response
      })
      expect(code).toBe(0)
      expect(await readState()).toEqual(before)
    }),
    settings,
  )
})

test('a concurrent writer loses none of its writes', async () => {
  const concurrentWrites = fc.array(fc.record({ key, value }), { minLength: 1, maxLength: 6 })
  await fc.assert(
    fc.asyncProperty(writes, writes, concurrentWrites, async (first, later, otherWrites) => {
      await clearStore()
      const targetRevision = await executeWrites(first)
      const before = await readState()
      await executeWrites(later)
      const written: Store = {}
      const pending = [...otherWrites]
      const { code, output, stderr } = await runWithTxn(
        ['rollback', '', '--from', String(targetRevision), '--prune', '--force'],
        async (...call) => {
          const next = pending.shift()
          if (next !== undefined) {
            await executeWrite(next)
            written[next.key] = next.value
          }
          return real.kv.txn(...call)
        },
      )
      expect([0, 7]).toContain(code)
      if (code === 7) expect(stderr).toMatch(/modified concurrently/)
      if (output === 'nothing to change') expect(written).toEqual({})
      expect(await readState()).toEqual({ ...before, ...written })
    }),
    settings,
  )
})
