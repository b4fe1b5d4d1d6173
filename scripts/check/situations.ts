// This script creates the situations of test/support/situations/ on real servers, and checks the
// finding and the remedy of each. It runs on Linux after a build, and exits with 1 if one fails.
//
//     npx tsx scripts/check/situations.ts etcd|tsctl [--busy] [PATTERN]
//
//     etcd       the etcd on PATH; tsctl is the bundled server
//     --busy     ignores the findings that other work on the machine causes, such as a slow disk
//     PATTERN    a regular expression for "COMMAND: NAME" that selects situations, such as ^doctor
import '../../test/support/s3/aws-isolation.mjs'
import assert from 'node:assert/strict'
import { parseArgs } from 'node:util'
import { situations } from '../../test/support/situations/all-situations.js'
import { checkSituation } from '../../test/support/situations/check-situation.js'
import { runInShell } from '../../test/support/situations/command-runners.js'
import type { Situation } from '../../test/support/situations/situation.js'

const { values, positionals } = parseArgs({
  options: { busy: { type: 'boolean', default: false } },
  allowPositionals: true,
})
const [program, pattern = ''] = positionals
assert(program === 'etcd' || program === 'tsctl', 'name the server: etcd or tsctl')

const titleOf = ({ args, name }: Situation): string => `${args[0]}: ${name}`
const selected = situations.filter((situation) => new RegExp(pattern).test(titleOf(situation)))
assert(selected.length > 0, `no situation matches ${pattern}`)

const counts = { ok: 0, skipped: 0, FAILED: 0 }

function report(result: keyof typeof counts, situation: Situation, ...details: string[]): void {
  counts[result]++
  console.log(`${result.padEnd(8)}${titleOf(situation)}`)
  for (const detail of details) console.log(detail.replace(/^/gm, ' '.repeat(10)))
}

for (const situation of selected) {
  const skipReason = situation.skipReasons?.[program]
  if (skipReason !== undefined) {
    report('skipped', situation, skipReason)
    continue
  }
  try {
    const options = { program, runner: runInShell, isMachineBusy: values.busy === true } as const
    const finding = await checkSituation(situation, options)
    report('ok', situation, ...[finding?.message ?? 'no finding', finding?.remedy ?? []].flat())
  } catch (error) {
    report('FAILED', situation, error instanceof Error ? error.message : String(error))
  }
}
console.log(`${counts.ok} passed, ${counts.skipped} skipped, ${counts.FAILED} failed`)
process.exitCode = counts.FAILED > 0 ? 1 : 0
