// Kills a real server process with SIGKILL while clients write, twelve times on the same data
// directory, and checks after each restart that every acknowledged write is present. Some rounds
// write so much that the WAL starts a new segment and a checkpoint is in progress when the signal
// arrives.
import { readdir } from 'node:fs/promises'
import { expect, test } from 'vitest'
import type { Connection } from '../../../src/connection/connect.js'
import { connected } from '../../support/clients/connecting.js'
import { isInterruptedCall } from '../../support/clients/interrupted-call.js'
import { suiteDir } from '../../support/disks/test-dirs.js'
import { type ServerProcess, startServerProcess } from '../../support/servers/server-process.js'
import { seededRandom } from '../../support/values/seeded-random.js'

const rounds = 12
const writerCount = 8
/**
 * The size of a large value. A few rounds of these produce a second segment and some checkpoints.
 * Those rounds come late, because every later start has to read all of that data.
 */
const largeBytes = 512 * 1024
const largeRounds = new Set([7, 9, 10])
/** The minimum and maximum number of acknowledged writes before the signal is sent. */
const killAfter = { small: [20, 500], large: [40, 80] } as const

const dir = suiteDir()

/** The newest acknowledged value and the newest attempted value of one key. */
interface WriteProgress {
  acknowledged: number
  attempted: number
}

test('kill -9 loses no acknowledged write', async () => {
  const random = seededRandom(2)
  const keys = new Map<string, WriteProgress>()
  let writeCount = 0
  for (let round = 0; round < rounds; round++) {
    await using server = await startServerProcess([`--data-dir=${dir}/data`, '--snapshot-count=25'])
    await using connection = await connected(server.endpoint)
    await checkDurability(connection, keys)
    writeCount += await writeUntilKilled({ server, connection, keys, round, random })
  }
  await using server = await startServerProcess([`--data-dir=${dir}/data`])
  await using connection = await connected(server.endpoint)
  await checkDurability(connection, keys)
  expect(writeCount).toBeGreaterThan(rounds * 20)
  // Check that the rounds really produced a new segment and a snapshot.
  const segments = (await readdir(`${dir}/data/member/wal`)).filter((name) => name.endsWith('.wal'))
  expect(segments.some((name) => !name.startsWith('0000000000000000-'))).toBe(true)
  const snaps = await readdir(`${dir}/data/member/snap`)
  expect(snaps.some((name) => name.endsWith('.snap'))).toBe(true)
})

interface Round {
  server: ServerProcess
  connection: Connection
  keys: Map<string, WriteProgress>
  round: number
  random: (limit: number) => number
}

/** Returns the number of writes that were acknowledged before or just after the signal. */
async function writeUntilKilled(round: Round): Promise<number> {
  const { server, connection, keys, random } = round
  const isLarge = largeRounds.has(round.round)
  const [least, most] = isLarge ? killAfter.large : killAfter.small
  const limit = least + random(most - least)
  const padding = ' '.repeat(isLarge ? largeBytes : 10)
  const killed = new AbortController()
  let acknowledgedCount = 0
  const write = async (key: string): Promise<void> => {
    const progress = keys.get(key) ?? { acknowledged: 0, attempted: 0 }
    keys.set(key, progress)
    while (!killed.signal.aborted) {
      const value = Buffer.from(`${++progress.attempted}${padding}`)
      await connection.kv.put({ key: Buffer.from(key), value }, { signal: killed.signal })
      progress.acknowledged = progress.attempted
      if (++acknowledgedCount === limit) {
        await server.stop('SIGKILL')
        killed.abort()
      }
    }
  }
  // Each round also writes its own key, which must stay unchanged in all later rounds.
  const names = Array.from({ length: writerCount }, (_, at) =>
    at === 0 ? `round ${round.round}` : `writer ${at}`,
  )
  const results = await Promise.allSettled(names.map(write))
  for (const result of results) {
    if (result.status === 'rejected' && !isInterruptedCall(result.reason)) throw result.reason
  }
  return acknowledgedCount
}

async function checkDurability(
  { kv }: Connection,
  keys: Map<string, WriteProgress>,
): Promise<void> {
  for (const [key, progress] of keys) {
    const { kvs } = await kv.range({ key: Buffer.from(key) })
    const stored = kvs[0] === undefined ? 0 : Number.parseInt(kvs[0].value.toString(), 10)
    expect(stored, key).toBeGreaterThanOrEqual(progress.acknowledged)
    expect(stored, key).toBeLessThanOrEqual(progress.attempted)
    keys.set(key, { acknowledged: stored, attempted: stored })
  }
}
