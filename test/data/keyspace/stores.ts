// stores.ts: one history of keys, written into a server, and what it leaves at each revision. Every
// kind of source is asked about the same one.
import type { Connection } from '../../../src/connection/connect.js'
import { connect } from '../../../src/connection/connect.js'
import { systemClock as clock } from '../../../src/platform/clock.js'
import { systemRandom as random } from '../../../src/platform/random.js'

/** A key at a revision; the bytes as text of one character a byte. */
export interface Known {
  key: string
  value: string
  createRevision: number
  modRevision: number
  version: number
}

export interface Story {
  /** The newest revision. */
  last: number
  /** The revision before the last writes. */
  middle: number
  /** In key order. */
  at(revision: number): Known[]
  /** All that happened; a value of undefined is a deletion. */
  changes: readonly Told[]
}

export interface Told {
  revision: number
  key: string
  value: string | undefined
}

export function open(endpoint: string): Promise<Connection> {
  const waits = { dialTimeoutMs: 60_000, keepaliveTimeMs: 0, keepaliveTimeoutMs: 0 }
  const options = { ...waits, endpoints: [endpoint], maxSendBytes: 0, maxReceiveBytes: 0 }
  const tls = { insecureSkipVerify: false, insecureTransport: true }
  return connect({ ...options, tls }, { clock, random })
}

/** Values, by key, of transactions one after the other; undefined: the key is deleted. */
type Writes = Readonly<Record<string, string | undefined>>

const many = Array.from({ length: 60 }, (_, at) => [`/many/${at % 3}/${at}`, `value ${at}`])

const before: readonly Writes[] = [
  { '/app': 'the key itself', '/app/db/host': 'a', '/app/db/port': '5432' },
  { '/application': 'no part of /app', 'no-slash': '' },
  { '/app/\u00ff\u0000\u001b[2J': 'a key that is no text', '\u00ff\u00ff': 'the last key' },
  Object.fromEntries(many),
  { '/app/db/host': 'b', '/app/gone': 'for a while' },
  { '/app/gone': undefined, '/large': 'x'.repeat(300_000) },
]

const after: readonly Writes[] = [
  { '/app/gone': 'again', '/app/db/port': undefined },
  { '/app/new': '1', '/app/db/host': 'c' },
  { '/many/0/0': undefined, '/many/1/1': 'changed' },
]

/** Writes the history into an empty store. */
export async function tell(connection: Connection): Promise<Story> {
  const states: Map<string, Known>[] = [new Map(), new Map()]
  const changes: Told[] = []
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
      const known = state.get(key)
      const createRevision = known?.createRevision ?? revision
      const version = (known?.version ?? 0) + 1
      if (value === undefined) state.delete(key)
      else state.set(key, { key, value, createRevision, modRevision: revision, version })
    }
    states[revision] = state
  }
  for (const writes of before) await write(writes)
  const middle = states.length - 1
  for (const writes of after) await write(writes)
  const bytes = ({ key }: Known): Buffer => Buffer.from(key, 'latin1')
  const at = (revision: number): Known[] =>
    [...(states[revision]?.values() ?? [])].sort((a, b) => Buffer.compare(bytes(a), bytes(b)))
  return { last: states.length - 1, middle, at, changes }
}
