// This benchmark compares `rollback` with that of the last release. It undoes one deletion of
// 100,000 keys on the bundled server.
import { connect } from '../../src/sdk/index.js'
import type { BenchContext } from '../core-benchmarks.js'
import { loadDataset } from '../harness/dataset.js'
import { clientEnv, measureRun } from '../harness/processes.js'
import { bundledServer, startServer } from '../harness/servers.js'
import { findSides, takeTurns } from '../harness/turns.js'

const rounds = 4
const dataset = { prefix: '/app/', count: 100_000, valueBytes: 75 }
const range = { key: Buffer.from('/app/'), range_end: Buffer.from('/app0') }

export async function benchRollback({ print }: BenchContext): Promise<void> {
  const sides = findSides()
  if (sides.release === undefined)
    return print('rollback: SKIPPED, this clone lacks the last release')
  await using server = await startServer(bundledServer)
  await loadDataset(server.port, dataset)
  const connection = await connect({ endpoints: [`127.0.0.1:${server.port}`] })
  const printRow = await takeTurns({ rounds, sides, print }, async (program) => {
    const { header } = await connection.kv.deleteRange(range)
    const args = ['rollback', `--changes=${header?.revision}`, '--command-timeout=60s']
    return await measureRun(program, args, { env: clientEnv(server.port) })
  }).finally(() => connection.close())
  const format = { digits: 0, goal: 'held' } as const
  printRow('rollback of 100,000 keys', ({ wallMs }) => wallMs, { ...format, unit: 'ms' })
  printRow('  peak memory', ({ peakBytes }) => peakBytes / 2 ** 20, { ...format, unit: 'MiB' })
}
