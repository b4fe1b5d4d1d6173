// These scenarios bring a server process with a small heap into states in which V8 would abort it,
// or in which it would refuse writes forever. Each throws an AssertionError if a check fails.
import assert from 'node:assert/strict'
import { cp, mkdir, readdir, rm, stat, writeFile } from 'node:fs/promises'
import { isDiskFullError } from '../../../src/platform/system-error.js'
import { TokenClient } from '../clients/token-client.js'
import { mountSmallDisk } from '../disks/small-disk.js'
import { temporaryDir } from '../disks/temporary-dir.js'
import { eventually } from '../servers/cluster.js'
import { copyLiveDataDir } from '../servers/embedded.js'
import { runTsctl, type ServerProcess, startServerProcess } from '../servers/server-process.js'

const allKeys = { key: Buffer.from([0]), range_end: Buffer.from([0]) }

const start = (dataDir: string, heapMb: number, ...flags: string[]) =>
  startServerProcess([`--data-dir=${dataDir}`, '--unsafe-no-fsync', ...flags], { heapMb })

let nextKey = 0

/** Writes 100 new keys of this length. */
function putKeys(client: TokenClient, keyBytes: number): Promise<unknown> {
  const success = Array.from({ length: 100 }, () => ({
    request_put: { key: Buffer.from(String(nextKey++).padStart(keyBytes, '0')) },
  }))
  return client.call('Txn', { success })
}

async function countKeys({ port }: ServerProcess): Promise<number> {
  await using client = new TokenClient(port)
  return Number((await client.call('Range', { ...allKeys, count_only: true })).count)
}

/** Runs `write` on a new member, and leaves a copy in `copy` that has it all only in its WAL. */
async function writeLog(copy: string, heapMb: number, write: (client: TokenClient) => unknown) {
  const dataDir = `${copy}.live`
  await using server = await start(dataDir, heapMb)
  await using client = new TokenClient(server.port)
  await cp(`${dataDir}/member/snap/db`, `${copy}.db`)
  await write(client)
  await copyLiveDataDir(dataDir, copy)
  await cp(`${copy}.db`, `${copy}/member/snap/db`)
}

/** A member replays a log in which many times as many keys as fit in its heap came and went. */
export async function replayCompactedRounds(): Promise<void> {
  await using temporary = temporaryDir('limits-')
  const dataDir = `${temporary.dir}/data`
  await writeLog(dataDir, 64, async (client) => {
    for (let round = 0; round < 8; round++) {
      for (let txn = 0; txn < 400; txn++) await putKeys(client, 10)
      const { header } = await client.call('DeleteRange', allKeys)
      await client.call('Compact', { revision: header?.revision ?? '0', physical: true })
    }
    await putKeys(client, 10)
  })
  await using server = await start(dataDir, 64)
  assert.equal(await countKeys(server), 100)
}

/** A member whose log or database does not fit stops, and starts with the heap that it suggests. */
export async function startWithTooSmallHeap({ heapMb = 32, keyBytes = 10_000 } = {}) {
  await using temporary = temporaryDir('limits-')
  const dataDir = `${temporary.dir}/data`
  const txnCount = Math.ceil((heapMb * 1024 * 1024) / (100 * (keyBytes + 240)))
  await writeLog(dataDir, 4 * heapMb, async (client) => {
    for (let txn = 0; txn < txnCount; txn++) await putKeys(client, keyBytes)
  })
  const refusal = new RegExp(`ended with 1:.*heap of ${heapMb} MB.*size=${2 * heapMb}"`, 's')
  await assert.rejects(start(dataDir, heapMb), refusal)
  await using server = await start(dataDir, 2 * heapMb)
  assert.equal(await countKeys(server), 100 * txnCount)
  const databaseBytes = async () => (await stat(`${dataDir}/member/snap/db`)).size
  const isSaved = async () => (await databaseBytes()) > 100 * txnCount * keyBytes
  await eventually('the database is written', async () => (await isSaved()) || undefined)
  await eventually('the checkpoint has ended', async () => {
    const metrics = await (await fetch(`http://${server.endpoint}/metrics`)).text()
    return /^etcd_disk_backend_commit_duration_seconds_count [1-9]/m.test(metrics) || undefined
  })
  await server.stop('SIGTERM')
  await assert.rejects(start(dataDir, heapMb), refusal)
}

/** The printed remedy makes room for most of the keys again, each time and after a restart. */
export async function followMemoryRemedy(keyBytes: number): Promise<void> {
  await using temporary = temporaryDir('limits-')
  const env = { XDG_CONFIG_HOME: temporary.dir, XDG_STATE_HOME: temporary.dir }
  const counts: number[] = []
  for (let round = 0; round < 3; round++) {
    await using server = await start(`${temporary.dir}/data`, 64)
    await using client = new TokenClient(server.port)
    await assert.rejects(async () => {
      for (;;) await putKeys(client, keyBytes)
    }, /no room left in the memory|database space exceeded/)
    counts.push(await countKeys(server))
    for (const command of ['del 0 --from-key', 'compaction --keep 0 --physical', 'alarm disarm']) {
      const flags = [`--endpoints=${server.endpoint}`, '--command-timeout=10m']
      const { code, stderr } = await runTsctl([...flags, ...command.split(' ')], { env })
      assert.equal(code, 0, stderr)
    }
    await server.stop(round === 0 ? 'SIGTERM' : 'SIGKILL')
  }
  assert(Math.min(...counts) > 0.7 * Math.max(...counts), `the fills reached ${counts} keys`)
}

/** A member whose WAL is on another disk stops its growth while the database's disk is full. */
export async function fillDatabaseDisk(): Promise<void> {
  await using temporary = temporaryDir('limits-')
  const [disk, walDir] = [`${temporary.dir}/disk`, `${temporary.dir}/wal`]
  await mkdir(disk)
  using _disk = mountSmallDisk(disk, 200e6)
  await using server = await start(`${disk}/data`, 64, `--wal-dir=${walDir}`)
  await using client = new TokenClient(server.port)
  const filler = `${disk}/filler`
  await writeFile(filler, Buffer.alloc(200e6)).catch((error) => assert(isDiskFullError(error)))
  const put = () => client.call('Put', { key: Buffer.from('k'), value: Buffer.alloc(1e6) })
  await assert.rejects(async () => {
    for (let count = 0; count < 150; count++) await put()
  }, /timed out|no space left on the disk/)
  assert.match(await (await fetch(`http://${server.endpoint}/health`)).text(), /DISK FULL/)
  assert.equal((await readdir(walDir)).filter((name) => name.endsWith('.wal')).length, 1)
  assert.equal(await countKeys(server), 1)
  await rm(filler)
  await eventually('writes are accepted', put)
}

/** Gateway calls that wait, here for a lock, do not keep their JSON on the heap. */
export async function holdLargeGatewayCalls(): Promise<void> {
  await using temporary = temporaryDir('limits-')
  await using server = await start(`${temporary.dir}/data`, 64)
  await using client = new TokenClient(server.port)
  for (let ID = 1; ID <= 100; ID++) {
    await client.call('LeaseGrant', { ID: String(ID), TTL: '9000' })
    const body = JSON.stringify({ name: 'bG9jaw==', lease: ID, unknownField: 'x'.repeat(1e6) })
    fetch(`http://${server.endpoint}/v3/lock/lock`, { method: 'POST', body }).catch(() => {})
    await eventually('the call waits', async () => (await countKeys(server)) === ID || undefined)
  }
}
