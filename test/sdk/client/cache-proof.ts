// cache-proof.ts: holds a live copy against the store that it follows, while keys change at random,
// connections are cut, history is compacted when the copy is out of reach, and the cluster is
// replaced by one that was restored from a backup and has as many revisions.
import { createWriteStream } from 'node:fs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { pipeline } from 'node:stream/promises'
import { restoreSnapshot } from '../../../src/data/snapshot/public-api.js'
import { type Cache, Etcd } from '../../../src/sdk/client/client.js'
import { startCuttingProxy } from '../../support/cutting-proxy.js'
import type { Start } from './on-both-servers.js'

export interface CacheProofOptions {
  start: Start
  /** Of single keys. */
  changeCount: number
  random: (limit: number) => number
}

export interface CacheProof {
  changes: number
  cuts: number
  compactions: number
  restores: number
  /** How often the copy was compared as a whole, and at how many keys it was wrong. */
  comparisons: number
  wrongKeys: number
  /** How often the key that is always there was missing. */
  gaps: number
}

const perTransaction = 100
const keyCount = 5000
const always = 'live/always'

export async function proveCache(options: CacheProofOptions): Promise<CacheProof> {
  const { start, changeCount, random } = options
  const dir = await mkdtemp(path.join(tmpdir(), 'cache-'))
  const counts = { changes: 0, cuts: 0, compactions: 0, restores: 0 }
  const found = { comparisons: 0, wrongKeys: 0, gaps: 0 }
  const first = await start()
  const target = { host: '127.0.0.1', port: first.port }
  await using proxy = await startCuttingProxy({ target })
  await using far = new Etcd({ endpoints: `127.0.0.1:${proxy.port}`, timeout: '60s' })
  let server = first
  let etcd = new Etcd({ endpoints: server.endpoint, timeout: '60s' })
  const patient = { timeout: '60s' }
  try {
    await etcd.put(always, 'there')
    await using cache = await far.cache('live/')

    const compare = async (): Promise<void> => {
      let revision = 0
      const all = await etcd.getAll('live/', { onAnswer: (answer) => ({ revision } = answer) })
      await cache.reaches(revision, patient)
      found.comparisons++
      found.wrongKeys += differences(all, cache)
    }
    const change = async (isDeleting = true): Promise<void> => {
      counts.changes += await changeKeys(etcd, { random, isDeleting })
      if (!cache.has(always)) found.gaps++
    }
    /** All but the last one with the connection as it is. */
    const replaceCluster = async (): Promise<void> => {
      const backup = path.join(dir, 'backup.db')
      const { snapshot } = await etcd.services()
      await pipeline(blobs(snapshot()), createWriteStream(backup))
      const changeCountOfBoth = 20
      for (let at = 0; at < changeCountOfBoth; at++) await change(false)
      await compare()
      proxy.refuse()
      await etcd.close()
      await server[Symbol.asyncDispose]()
      const { dataDir } = await restoreSnapshot(backup, { dataDir: path.join(dir, 'restored') })
      server = await start(dataDir)
      etcd = new Etcd({ endpoints: server.endpoint, timeout: '60s' })
      for (let at = 0; at < changeCountOfBoth; at++) await change(false)
      target.port = server.port
      proxy.resume()
      counts.restores++
      // Only the restored cluster has it: by then the copy has followed.
      await etcd.put('live/restored', 'value')
      await untilHas(cache, 'live/restored')
      await compare()
    }

    const half = changeCount / 2
    while (counts.changes < changeCount) {
      if (counts.changes >= half && counts.restores === 0) await replaceCluster()
      for (let at = 0; at < 10; at++) await change()
      const dice = random(10)
      if (dice < 5) {
        proxy.cut()
        counts.cuts++
      } else if (dice === 5) {
        // Out of reach for so long that its history is gone.
        proxy.refuse()
        for (let at = 0; at < 10; at++) await change()
        await compact(etcd)
        counts.compactions++
        proxy.resume()
      } else if (dice === 6) await compare()
    }
    await compare()
    return { ...counts, ...found }
  } finally {
    await etcd.close()
    await server[Symbol.asyncDispose]()
    await rm(dir, { recursive: true, force: true })
  }
}

/** Writes and deletes keys, a hundred at once. */
async function changeKeys(
  etcd: Etcd,
  { random, isDeleting }: { random: (limit: number) => number; isDeleting: boolean },
): Promise<number> {
  const names = new Set(Array.from({ length: perTransaction }, () => random(keyCount)))
  const txn = etcd.txn().then((t) => {
    for (const name of names) {
      if (isDeleting && random(4) === 0) t.delete(`live/${name}`)
      else t.put(`live/${name}`, String(random(1e9)))
    }
  })
  await txn.commit()
  return names.size
}

async function compact(etcd: Etcd): Promise<void> {
  let revision = 0
  await etcd.get(always, { onAnswer: (answer) => ({ revision } = answer) })
  const { kv } = await etcd.services()
  await kv.compact({ revision: String(revision) })
}

async function* blobs(pieces: AsyncIterable<{ blob: Buffer }>): AsyncGenerator<Buffer> {
  for await (const { blob } of pieces) yield blob
}

async function untilHas(cache: Cache, key: string): Promise<void> {
  const changes = cache.changes()
  while (!cache.has(key)) await changes.next()
  await changes.return?.()
}

function differences(all: ReadonlyMap<string, string>, cache: Cache): number {
  const keys = new Set([...all.keys(), ...cache.keys()])
  return [...keys].filter((key) => all.get(key) !== cache.get(key)).length
}
