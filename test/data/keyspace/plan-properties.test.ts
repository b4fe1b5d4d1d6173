// What every plan promises, on random stores: going back restores exactly what was there, a plan
// that was interrupted ends in the same state when it is run again, and no other write is lost.
import fc from 'fast-check'
import { afterAll, beforeAll, expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connect.js'
import { EtcdError } from '../../../src/protocol/etcd/rpc-errors.js'
import { run } from '../../cli/framework/run.js'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { open } from './stores.js'

/** Small enough that a plan for a handful of keys takes several transactions. */
const operationsMax = 2

let server: Embedded
let real: Connection
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory', config: { maxTxnOps: operationsMax } })
  real = await open(server.endpoint)
})
afterAll(async () => {
  await real.close()
  await server[Symbol.asyncDispose]()
})

/** Keys by their values, the bytes of both as latin1. */
type Store = Record<string, string>

async function state(prefix = ''): Promise<Store> {
  const all = { key: Buffer.of(0), range_end: Buffer.of(0) }
  const { kvs } = await real.kv.range(all)
  const pairs = kvs.map(({ key, value }) => [key.toString('latin1'), value.toString('latin1')])
  return below(Object.fromEntries(pairs), prefix)
}

/** As commands read a prefix: the key itself and what is below it. */
const below = (store: Store, prefix: string): Store => {
  const isWithin = (key: string): boolean => key === prefix || key.startsWith(`${prefix}/`)
  return Object.fromEntries(Object.entries(store).filter(([key]) => prefix === '' || isWithin(key)))
}

interface Write {
  key: string
  /** Undefined: the key is deleted. */
  value: string | undefined
}

/** Returns the revision after it. */
async function carryOut({ key: text, value }: Write): Promise<number> {
  const key = Buffer.from(text, 'latin1')
  const { header } =
    value === undefined
      ? await real.kv.deleteRange({ key })
      : await real.kv.put({ key, value: Buffer.from(value, 'latin1') })
  return Number(header?.revision)
}

async function history(writes: readonly Write[]): Promise<number> {
  let revision = 0
  for (const write of writes) revision = await carryOut(write)
  return revision
}

/** An empty store, and its revision. */
async function emptied(): Promise<number> {
  const { header } = await real.kv.deleteRange({ key: Buffer.of(0), range_end: Buffer.of(0) })
  return Number(header?.revision)
}

type Txn = Connection['kv']['txn']

/** Runs a command on a connection whose transactions go through `txn`. */
async function tsctl(words: readonly string[], txn: Txn = (...call) => real.kv.txn(...call)) {
  const { code, stdout, stderr } = await run([...words, '--yes'], {
    connection: () => ({
      rangeRaw: real.rangeRaw.bind(real),
      manyRanges: real.manyRanges.bind(real),
      pastEvents: real.pastEvents.bind(real),
      kv: { txn, range: real.kv.range.bind(real.kv) },
      lease: real.lease,
      auth: real.auth,
    }),
  })
  return { code, said: stdout.toString().trimEnd(), stderr }
}

const keys = ['app', 'app/a', 'app/b', 'app/b/c', 'app/\xff\x00', 'application', 'b', '\xff\xff']
const key = fc.constantFrom(...keys)
const value = fc.constantFrom('', '1', '2', '\xff\n')
const write = fc.record({ key, value: fc.option(value, { nil: undefined, freq: 3 }) })
const writes = fc.array(write, { minLength: 1, maxLength: 12 })
const prefix = fc.constantFrom('', 'app', 'app/b')
const settings = { seed: 14, numRuns: 25 }

test('rollback --prune restores a prefix, and then has nothing left to do', async () => {
  await fc.assert(
    fc.asyncProperty(writes, writes, prefix, async (first, later, chosen) => {
      await emptied()
      const then = await history(first)
      const before = await state(chosen)
      await history(later)
      const rest = await state()
      const words = ['rollback', chosen, '--from', String(then), '--prune']
      expect((await tsctl(words)).code).toBe(0)
      expect(await state(chosen)).toEqual(before)
      const others = Object.entries(rest).filter(([one]) => !(one in below({ [one]: '' }, chosen)))
      expect(await state()).toEqual({ ...Object.fromEntries(others), ...before })
      expect((await tsctl(words)).said).toBe('nothing to change')
    }),
    settings,
  )
})

test('rollback --changes restores every key that nobody touched since', async () => {
  await fc.assert(
    fc.asyncProperty(writes, writes, writes, async (first, taken, later) => {
      await emptied()
      const from = await history(first)
      const before = await state()
      const to = await history(taken)
      fc.pre(to > from)
      const end = await history(later)
      const now = await state()
      const touched = end > to ? await changedSince(to) : new Set<string>()
      expect((await tsctl(['rollback', '--changes', `${from + 1}-${to}`])).code).toBe(0)
      const expected = keys.flatMap((one) => {
        const kept = (touched.has(one) ? now : before)[one]
        return kept === undefined ? [] : [[one, kept] as const]
      })
      expect(await state()).toEqual(Object.fromEntries(expected))
    }),
    settings,
  )
})

test('rollback --changes of several spans does what each of them does alone', async () => {
  const plan = async (chosen: string, spans: string): Promise<string[]> => {
    const words = ['rollback', chosen, '--changes', spans, '--dry-run', '--diff', '-w', 'jsonl']
    const { code, said } = await tsctl(words)
    expect(code).toBe(0)
    return said.split('\n').filter((line) => line.startsWith('{'))
  }
  const turns = fc.array(fc.tuple(writes, fc.boolean()), { minLength: 3, maxLength: 7 })
  let changeCount = 0
  await fc.assert(
    fc.asyncProperty(turns, prefix, async (all, chosen) => {
      let revision = await emptied()
      const spans: string[] = []
      for (const [some, isTaken] of all) {
        const last = await history(some.slice(0, 3))
        if (isTaken && last > revision) spans.push(`${revision + 1}-${last}`)
        revision = Math.max(revision, last)
      }
      fc.pre(spans.length > 1)
      const expected = (await Promise.all(spans.map((span) => plan(chosen, span)))).flat()
      expect((await plan(chosen, spans.join())).sort()).toEqual(expected.sort())
      changeCount += expected.length
    }),
    { ...settings, numRuns: 40 },
  )
  expect(changeCount).toBeGreaterThan(0)
})

/** Keys that were put or deleted after a revision. */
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
      await emptied()
      const then = await history(first)
      const before = await state()
      await history(later)
      const words = ['rollback', '', '--from', String(then), '--prune']
      let count = 0
      const broken = await tsctl(words, async (...call) => {
        // The last answer may be lost after the work was done.
        if (count++ < at) return real.kv.txn(...call)
        if (isDone && count === at + 1) await real.kv.txn(...call)
        throw new EtcdError('noLeader')
      })
      if (count > at) expect(broken.code).toBe(1)
      expect((await tsctl(words)).code).toBe(0)
      expect(await state()).toEqual(before)
    }),
    settings,
  )
})

test('an answer that is lost does not stop a plan, nor does it write twice', async () => {
  await fc.assert(
    fc.asyncProperty(writes, writes, fc.nat({ max: 8 }), async (first, later, lost) => {
      await emptied()
      const then = await history(first)
      const before = await state()
      await history(later)
      let count = 0
      const words = ['rollback', '', '--from', String(then), '--prune']
      const { code } = await tsctl(words, async (...call) => {
        const answer = await real.kv.txn(...call)
        if (count++ === lost) throw new EtcdError('timeout')
        return answer
      })
      expect(code).toBe(0)
      expect(await state()).toEqual(before)
    }),
    settings,
  )
})

test('a writer that changes keys meanwhile loses none of its writes', async () => {
  const meanwhile = fc.array(fc.record({ key, value }), { minLength: 1, maxLength: 6 })
  await fc.assert(
    fc.asyncProperty(writes, writes, meanwhile, async (first, later, theirs) => {
      await emptied()
      const then = await history(first)
      const before = await state()
      await history(later)
      const written: Store = {}
      const left = [...theirs]
      const { code, said, stderr } = await tsctl(
        ['rollback', '', '--from', String(then), '--prune'],
        async (...call) => {
          const next = left.shift()
          if (next !== undefined) {
            await carryOut(next)
            written[next.key] = next.value
          }
          return real.kv.txn(...call)
        },
      )
      expect([0, 7]).toContain(code)
      if (code === 7) expect(stderr).toMatch(/changed meanwhile/)
      if (said === 'nothing to change') expect(written).toEqual({})
      expect(await state()).toEqual({ ...before, ...written })
    }),
    settings,
  )
})
