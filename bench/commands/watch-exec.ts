// This benchmark measures the processor time of `watch -- true`, including all the processes that
// it starts. In a pipe, the baseline is a loop that only starts as many processes, on the same
// runtime. On a terminal, which `script` provides, the baseline is the same command in a pipe.
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { promisify } from 'node:util'
import { compile } from '../../packaging/bun.mjs'
import { hostTarget } from '../../packaging/targets.mjs'
import { shellQuote } from '../../src/cli/command-line/arguments/shell-quote.js'
import { connect } from '../../src/sdk/index.js'
import { checkout } from '../../test/support/programs/program.js'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import type { Goal } from '../harness/comparison.js'
import { findExecutable } from '../harness/last-release.js'
import {
  clientEnv,
  isInstalled,
  type Program,
  runTimeoutMs,
  tsctlOn,
} from '../harness/processes.js'
import { parseChildrenCpuMs } from '../harness/timed-process.js'
import { takeTurns } from '../harness/turns.js'

const run = promisify(execFile)
const key = 'bench/watch-exec'
const eventCount = 500
const rounds = 4
const loopSource = path.join(import.meta.dirname, 'spawn-loop.mjs')

/**
 * Closes the descriptors that the benchmark has inherited, because tsctl would pass them to each
 * command, and the bare loop would not.
 */
const withStandardStreamsOnly =
  'for n in $(ls /dev/fd); do ((n > 2)) && eval "exec $n>&-"; done; exec "$@"'

export async function benchWatchExec(bench: BenchContext): Promise<void> {
  const { dir, server, print } = bench
  const revision = await putEvents(server.port)
  const args = ['watch', key, `--rev=${revision}`, `--count=${eventCount}`, '--', 'true']
  const runtimes = [
    { name: 'Node', watch: tsctlOn.node.argv, loop: [process.execPath, loopSource] },
  ]
  const executable = findExecutable({ name: '', folder: checkout })
  if (executable === undefined) print('executable: SKIPPED, `npm run build:binary` makes it')
  else runtimes.push({ name: 'executable', watch: executable.argv, loop: [compileLoop(dir)] })
  const hasScript = isInstalled('script')
  if (!hasScript) print('terminal: SKIPPED, script is not installed')

  const timesFile = path.join(dir, 'times')
  const timed = (argv: readonly string[]): string =>
    `${argv.map((arg) => shellQuote(arg)).join(' ')} && times >${shellQuote(timesFile)}`
  async function compare(label: string, sides: { ours: Program; theirs: Program }, goal: Goal) {
    const printRow = await takeTurns({ rounds, sides, print }, async ({ argv }) => {
      const options = { env: clientEnv(server.port), timeout: runTimeoutMs }
      await run('bash', ['-c', withStandardStreamsOnly, 'bash', ...argv], options)
      return parseChildrenCpuMs(readFileSync(timesFile, 'latin1'))
    })
    printRow(label, (cpuMs) => cpuMs, { digits: 0, unit: 'ms', goal })
  }

  print(`watch -- true: the processor time for ${eventCount} events`)
  for (const { name, watch, loop } of runtimes) {
    const line = timed([...watch, ...args])
    const pipe = { name: 'pipe', argv: ['sh', '-c', line] }
    const bare = { name: 'bare loop', argv: ['sh', '-c', timed([...loop, `${eventCount}`])] }
    const terminal = { name: 'terminal', argv: ['script', '-qec', line, '/dev/null'] }
    await compare(`  ${name}, in a pipe`, { ours: pipe, theirs: bare }, budgets.watchExec.pipe)
    if (!hasScript) continue
    const sides = { ours: terminal, theirs: pipe }
    await compare(`  ${name}, on a terminal`, sides, budgets.watchExec.terminal)
  }
}

/** Puts `key` once for each event, and returns the first revision. */
async function putEvents(port: number): Promise<string | undefined> {
  const connection = await connect({ endpoints: [`127.0.0.1:${port}`] })
  try {
    const put = () => connection.kv.put({ key: Buffer.from(key), value: Buffer.from('value') })
    const { header } = await put()
    await Promise.all(Array.from({ length: eventCount - 1 }, put))
    return header?.revision
  } finally {
    await connection.close()
  }
}

function compileLoop(dir: string): string {
  const outfile = path.join(dir, 'spawn-loop')
  compile(hostTarget(), { entryPoint: loopSource, outfile })
  return outfile
}
