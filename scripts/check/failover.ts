// This script compares the failover of this checkout's built client with that of the last release.
// Both meet the same faults of test/support/workloads/failover.ts at once, on the etcd on the PATH.
// It exits with 1 if this checkout fares worse beyond noise.
//
//     npx tsx scripts/check/failover.ts [--rounds N] [PATTERN]
//
//     --rounds   how often each fault is created, each time on a new cluster; the default is 3
//     PATTERN    a regular expression that selects faults by their name
//
// Clients are pinned to one member, which is then frozen or cut off, or whose leader is frozen. The
// script prints the median times of reads and grants, and the lost leases of 5 s. It takes about 2
// minutes. OTHER_TSCTL=FOLDER names another built checkout to compare with.
import '../../test/support/s3/aws-isolation.mjs'
import assert from 'node:assert/strict'
import path from 'node:path'
import { pathToFileURL } from 'node:url'
import { parseArgs } from 'node:util'
import { findLastRelease } from '../../bench/harness/last-release.js'
import { checkout } from '../../test/support/programs/program.js'
import {
  type CallOutcome,
  type ClientBuild,
  type FailoverOutcome,
  type Fault,
  faults,
  runFailover,
} from '../../test/support/workloads/failover.js'

const { values, positionals } = parseArgs({
  options: { rounds: { type: 'string', default: '3' } },
  allowPositionals: true,
})
const rounds = Number(values.rounds)
assert(Number.isSafeInteger(rounds) && rounds > 0, '--rounds takes a positive integer')
const selected = faults.filter(({ name }) => new RegExp(positionals[0] ?? '').test(name))
assert(selected.length > 0, `no fault matches ${positionals[0]}`)
const release = findLastRelease()
assert(release !== undefined, 'the last release is not in this clone; set OTHER_TSCTL to its build')

const loadBuild = (folder: string): Promise<ClientBuild> =>
  import(pathToFileURL(path.resolve(folder, 'dist/client.js')).href)
const builds = [await loadBuild(checkout), await loadBuild(release.folder)]
const names = ['this checkout', release.name]

const sizes = { clientCount: 4, ttlSeconds: 5, timeoutMs: 10_000 }

function summarize(outcomes: readonly FailoverOutcome[]) {
  const reads = outcomes.flatMap((it) => it.reads)
  const grants = outcomes.flatMap((it) => it.grants)
  const sum = (count: (outcome: FailoverOutcome) => number): number =>
    outcomes.reduce((total, outcome) => total + count(outcome), 0)
  return {
    readMs: medianMs(reads),
    grantMs: medianMs(grants),
    failedCalls: [...reads, ...grants].filter(({ durationMs }) => durationMs === Infinity).length,
    lostLeases: sum((it) => it.lostLeaseCount),
    extraLeases: sum((it) => Math.max(0, it.grantedLeaseCount - it.grants.length)),
  }
}

function medianMs(calls: readonly CallOutcome[]): number {
  const sorted = calls.map(({ durationMs }) => durationMs).sort((a, b) => a - b)
  return Math.round(sorted[sorted.length >> 1] ?? Number.NaN)
}

type Summary = ReturnType<typeof summarize>

/** Returns the names of the figures that are worse. The noise is a retry's timing, or one lease. */
function findRegressions(now: Summary, before: Summary): string[] {
  const times = (['readMs', 'grantMs'] as const).filter((it) => now[it] > 1.2 * before[it] + 250)
  const counts = (['failedCalls', 'lostLeases', 'extraLeases'] as const).filter(
    (it) => now[it] > before[it] + (it === 'lostLeases' ? 1 : 0),
  )
  return [...times, ...counts]
}

/** Prints the figures of one cell, and returns whether this checkout fares worse. */
async function compare(fault: Fault, { isSecure }: { isSecure: boolean }): Promise<boolean> {
  const results: FailoverOutcome[][] = []
  for (let round = 0; round < rounds; round++)
    results.push(await runFailover({ program: 'etcd', fault, isSecure, builds, ...sizes }))
  const summaryOf = (index: number) => summarize(results.flatMap((round) => round[index] ?? []))
  const regressions = findRegressions(summaryOf(0), summaryOf(1))
  const verdict = regressions.length === 0 ? 'ok' : `WORSE in ${regressions.join(', ')}`
  console.log(`${fault.name}${isSecure ? ', with TLS and a password' : ''}: ${verdict}`)
  for (const [index, name] of names.entries()) {
    const { readMs, grantMs, failedCalls, lostLeases, extraLeases } = summaryOf(index)
    const lost = `${lostLeases} of ${rounds * sizes.clientCount} leases lost`
    console.log(
      `  ${name.padEnd(14)} read ${readMs} ms, grant ${grantMs} ms, ${failedCalls} calls failed,`,
      `${lost}, ${extraLeases} extra leases`,
    )
  }
  return regressions.length > 0
}

for (const fault of selected) {
  const areWorse = await Promise.all([false, true].map((isSecure) => compare(fault, { isSecure })))
  if (areWorse.includes(true)) process.exitCode = 1
}
