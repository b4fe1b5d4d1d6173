// This script checks `tsctl top` and `tsctl doctor` against real processes under a known load, on
// Linux and after a build. It uses the etcd on PATH, and exits with 1 if a check fails. On a
// busy machine, the load is uneven and the members are slow indeed.
//
//     npx tsx scripts/check/top.ts CHECK [etcd|tsctl]
//
//     disk     a member whose fdatasync is delayed by strace is named by both commands
//     flood    top stays below 150 MiB at up to 20,000 writes a second over a million keys
import '../../test/support/s3/aws-isolation.mjs'
import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { promisify } from 'node:util'
import { startClusterWithSlowMember } from '../../test/support/disks/slow-disk.js'
import { programArgv } from '../../test/support/programs/program.js'
import {
  type ProcessCluster,
  startProcessCluster,
  withMember,
} from '../../test/support/servers/cluster.js'
import { knownWriters, startLoad, type Writer } from '../../test/support/workloads/known-load.js'

interface Report {
  members: { writesPerSecond: number }[]
  prefixes: { writes: number; writesPerSecond: number; keys: number }[]
  findings: { problem: string; message: string }[]
}

interface DoctorRow {
  step: string
  problem?: string
  seen: string
}

const [checkName = '', programName = 'etcd'] = process.argv.slice(2)
const program = programName === 'tsctl' ? 'tsctl' : 'etcd'

const warmUpMs = 3000

const readProcess = (pid: number | undefined, name: string): string => {
  try {
    return readFileSync(`/proc/${pid}/${name}`, 'utf8')
  } catch {
    return ''
  }
}

/** Runs a command, and returns its JSON output, its duration and its peak memory. */
async function tsctl<Output>({ endpoints }: ProcessCluster, ...args: string[]) {
  const [file = '', ...launchArgs] = programArgv()
  const argv = [...launchArgs, `--endpoints=${endpoints.join()}`, '-w', 'json', ...args]
  const startMs = performance.now()
  const running = promisify(execFile)(file, argv, { env: {} })
  let peakMiB = 0
  const timer = setInterval(() => {
    const [, kib = 0] = /VmHWM:\s*(\d+)/.exec(readProcess(running.child.pid, 'status')) ?? []
    peakMiB = Math.max(peakMiB, Math.round(Number(kib) / 1024))
  }, 100)
  const { stdout } = await running.finally(() => clearInterval(timer))
  const output: Output = JSON.parse(stdout)
  return { output, peakMiB, tookMs: Math.round(performance.now() - startMs) }
}

const underLoad = (
  cluster: ProcessCluster,
  writers: readonly Writer[],
  work: () => Promise<void>,
) =>
  withMember({ endpoint: cluster.endpoints[0] ?? '' }, async (connection) => {
    await using _load = startLoad(connection, writers)
    // The first writes queue up until the cluster has a leader, and then arrive in a burst.
    await sleep(warmUpMs)
    await work()
  })

async function doctorProblems(cluster: ProcessCluster): Promise<string[]> {
  const { output, tookMs } = await tsctl<DoctorRow[]>(cluster, 'doctor')
  const problems = output
    .filter(({ step, problem }) => problem !== undefined && step !== 'version')
    .map(({ seen }) => seen)
  console.log(`doctor took ${tookMs} ms:`, problems)
  return problems
}

function assertNear(what: string, actual: number | undefined, expected: number): void {
  const percent = (100 * ((actual ?? 0) - expected)) / expected
  console.log(`${what}: ${actual}, expected ${expected} (${percent.toFixed(1)}%)`)
  assert(Math.abs(percent) <= 5, `${what} is not within 5%`)
}

async function checkDisk(): Promise<void> {
  await using cluster = await startClusterWithSlowMember(program)
  const assertNamesMember = (messages: readonly string[]): void => {
    const names = messages.flatMap((text) => /^member (\w+) has a slow disk/.exec(text)?.[1] ?? [])
    assert.deepEqual(names, ['m2'])
  }
  assertNamesMember(await doctorProblems(cluster))
  await underLoad(cluster, [knownWriters.noise], async () => {
    const { findings } = (await tsctl<Report>(cluster, 'top', '--for=5s')).output
    const messages = findings.map(({ message }) => message)
    console.log('top:', messages)
    assertNamesMember(messages)
    assertNamesMember(await doctorProblems(cluster))
  })
}

async function checkFlood(): Promise<void> {
  await using cluster = await startProcessCluster({
    programs: [program],
    flags: ['--unsafe-no-fsync', '--max-txn-ops=1000'],
  })
  const flood: Writer = {
    perSecond: 20_000,
    batchSize: 1000,
    put: (index) => [`/flood/keys/${index % 1_000_000}`, String(index).padEnd(100, '.')],
  }
  await underLoad(cluster, [flood], async () => {
    // Below this prefix every key is a row of its own, which takes the most memory.
    const { output, peakMiB } = await tsctl<Report>(cluster, 'top', '/flood/keys/', '--for=51s')
    const sum = (name: 'writes' | 'writesPerSecond' | 'keys'): number =>
      Math.round(output.prefixes.reduce((total, row) => total + row[name], 0))
    console.log(`${peakMiB} MiB for ${sum('writes')} writes to about ${sum('keys')} keys`)
    console.log(output.findings.map(({ message }) => message))
    assert(peakMiB < 150, 'top needs too much memory')
    const appliedRate = output.members[0]?.writesPerSecond ?? 0
    if (!output.findings.some(({ problem }) => problem === 'behind')) {
      assertNear('counted writes/s', sum('writesPerSecond'), appliedRate)
    }
    console.log(`the machine reached ${appliedRate} of ${flood.perSecond} writes/s`)
    assert(sum('writes') > 0, 'top has counted no write')
  })
}

const checks = new Map([
  ['disk', checkDisk],
  ['flood', checkFlood],
])
const check = checks.get(checkName)
assert(check !== undefined, `name a check: ${[...checks.keys()].join(', ')}`)
await check()
