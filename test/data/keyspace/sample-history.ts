// Writes a fixed history of keys to a server and records the expected state at each revision. Every
// kind of source is tested against this same history.
import type { Connection } from '../../../src/connection/connect.js'

/** The state of a key at a revision. The key and value are Latin-1 strings. */
export interface KeyState {
  key: string
  value: string
  createRevision: number
  modRevision: number
  version: number
}

export interface SampleHistory {
  /** The newest revision. */
  last: number
  /** The revision before the last group of writes. */
  middle: number
  /** Returns the keys that exist at `revision`, in key order. */
  at(revision: number): KeyState[]
  /** All changes, in order. A value of undefined is a deletion. */
  changes: readonly KeyChange[]
}

export interface KeyChange {
  revision: number
  key: string
  value: string | undefined
}

/** The writes of one transaction, by key. A value of undefined deletes the key. */
type Writes = Readonly<Record<string, string | undefined>>

const manyKeys = Array.from({ length: 60 }, (_, at) => [`/many/${at % 3}/${at}`, `value ${at}`])

const earlyWrites: readonly Writes[] = [
  { '/app': 'the key itself', '/app/db/host': 'a', '/app/db/port': '5432' },
  { '/application': 'no part of /app', 'no-slash': '' },
  { '/app/\u00ff\u0000\u001b[2J': 'a key that is no text', '\u00ff\u00ff': 'the last key' },
  Object.fromEntries(manyKeys),
  { '/app/db/host': 'b', '/app/gone': 'for a while' },
  { '/app/gone': undefined, '/large': 'x'.repeat(300_000) },
]

const lateWrites: readonly Writes[] = [
  { '/app/gone': 'again', '/app/db/port': undefined },
  { '/app/new': '1', '/app/db/host': 'c' },
  { '/many/0/0': undefined, '/many/1/1': 'changed' },
]

/** Writes the sample history to an empty store. */
export async function writeSampleHistory(connection: Connection): Promise<SampleHistory> {
  const states: Map<string, KeyState>[] = [new Map(), new Map()]
  const changes: KeyChange[] = []
  const write = async (writes: Writes): Promise<void> => {
    const success = Object.entries(writes).map(([name, value]) => {
      const key = Buffer.from(name, 'latin1')
      if (value === undefined) return { request_delete_range: { key } }
      return { request_put: { key, value: Buffer.from(value, 'latin1') } }
    })
    const { header } = await connection.kv.txn({ success })
    const revision = Number(header?.revision)
    const state = new Map(states.at(-1))
    for (const [key, value] of Object.entries(writes)) {
      changes.push({ revision, key, value })
      const previous = state.get(key)
      const createRevision = previous?.createRevision ?? revision
      const version = (previous?.version ?? 0) + 1
      if (value === undefined) state.delete(key)
      else state.set(key, { key, value, createRevision, modRevision: revision, version })
    }
    states[revision] = state
  }
  for (const writes of earlyWrites) await write(writes)
  const middle = states.length - 1
  for (const writes of lateWrites) await write(writes)
  const bytes = ({ key }: KeyState): Buffer => Buffer.from(key, 'latin1')
  const at = (revision: number): KeyState[] =>
    [...(states[revision]?.values() ?? [])].sort((a, b) => Buffer.compare(bytes(a), bytes(b)))
  return { last: states.length - 1, middle, at, changes }
}
