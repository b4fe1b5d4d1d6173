// This benchmark deletes every second key with `del --where`. It compares the time with that of
// importing those keys, and the memory with that of deleting them through `import --prune`.
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples } from '../harness/comparison.js'
import { clientEnv, measureRun, tsctl } from '../harness/processes.js'
import { bundledServer, etcd, startServer } from '../harness/servers.js'

const count = 100_000
const rounds = 3

export async function benchSelectedDeletion({ dir, print }: BenchContext): Promise<void> {
  const done = await writeJobs(dir, 'done')
  const running = await writeJobs(dir, 'running')
  for (const kind of [bundledServer, etcd]) {
    await using server = await startServer(kind)
    const run = (...args: string[]) => measureRun(tsctl, args, { env: clientEnv(server.port) })
    await run('import', running)
    const imports = []
    const deletions = []
    const prunes = []
    for (let round = 0; round < rounds; round++) {
      imports.push(await run('import', done))
      deletions.push(await run('del', '/jobs/', '--prefix', '--where', 'value.state=done'))
      await run('import', done)
      prunes.push(await run('import', running, '--prune', '--yes'))
    }
    const label = `del --where of ${count.toLocaleString('en')} keys, ${server.name}`
    const goal = { digits: 0, goal: { atMost: 1 } }
    print(
      compareSamples(
        label,
        { name: 'del', samples: deletions.map((it) => it.wallMs) },
        { name: 'import', samples: imports.map((it) => it.wallMs) },
        { ...goal, unit: 'ms' },
      ),
    )
    print(
      compareSamples(
        `${label}: memory`,
        { name: 'del', samples: deletions.map((it) => it.peakBytes / 2 ** 20) },
        { name: 'import --prune', samples: prunes.map((it) => it.peakBytes / 2 ** 20) },
        { ...goal, unit: 'MiB' },
      ),
    )
  }
}

/** Writes an export of JSON values of about 200 bytes, and returns its path. */
async function writeJobs(dir: string, state: string): Promise<string> {
  const header = {
    tsctlExport: 1,
    from: 'bench',
    prefix: '/jobs/',
    separator: '/',
    revision: 1,
    count,
  }
  const rows = Array.from({ length: count }, (_, id) => ({
    key: `/jobs/${String(id).padStart(9, '0')}-${state}`,
    value: JSON.stringify({ id, state, log: 'x'.repeat(160) }),
  }))
  const file = path.join(dir, `${state}.jsonl`)
  await writeFile(
    file,
    [header, ...rows, { end: count }].map((it) => `${JSON.stringify(it)}\n`).join(''),
  )
  return file
}
