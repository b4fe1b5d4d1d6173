// This script checks the verdicts about a running cluster against real etcd members, and exits with
// 1 if one is wrong. test/support/health/ defines the faults and what counts as a false alarm.
//
//     npx tsx scripts/check/health.ts faults|churn [--etcd DIR] [--seed N] [PATTERN]
//
//     faults     creates each fault, and compares `status`, `doctor` and `top` with what happens
//     churn      makes at least 200 assessments of a busy cluster that has no fault
//     --etcd     the directory of the etcd to run; the default is the one on PATH
//     PATTERN    a regular expression that selects faults by their name
import '../../test/support/s3/aws-isolation.mjs'
import assert from 'node:assert/strict'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { errorMessage } from '../../src/platform/error-message.js'
import { checkFault } from '../../test/support/health/check-fault.js'
import { assessUnderChurn } from '../../test/support/health/churn.js'
import { faults } from '../../test/support/health/faults.js'

const { values, positionals } = parseArgs({
  options: { etcd: { type: 'string' }, seed: { type: 'string', default: '1' } },
  allowPositionals: true,
})
const [check, pattern = ''] = positionals
assert(check === 'faults' || check === 'churn', 'name the check: faults or churn')
const seed = Number(values.seed)
assert(Number.isSafeInteger(seed), '--seed takes an integer')
if (values.etcd !== undefined)
  process.env.PATH = `${path.resolve(values.etcd)}${path.delimiter}${process.env.PATH}`

async function checkFaults(): Promise<number> {
  const selected = faults.filter(({ name }) => new RegExp(pattern).test(name))
  assert(selected.length > 0, `no fault matches ${pattern}`)
  let failureCount = 0
  for (const fault of selected) {
    const options = { seed: 100 * seed + faults.indexOf(fault), settleMs: 4000, timeout: '2s' }
    try {
      console.log(`ok      ${fault.name}: ${await checkFault(fault, options)}`)
    } catch (error) {
      failureCount++
      console.log(`FAILED  ${fault.name}: ${errorMessage(error)}`)
    }
  }
  console.log(`${selected.length - failureCount} passed, ${failureCount} failed`)
  return failureCount
}

async function checkChurn(): Promise<number> {
  let printedCount = 0
  const onProgress = (count: number, alarms: readonly string[]): void => {
    for (const alarm of alarms.slice(printedCount)) console.log(`FALSE ALARM  ${alarm}`)
    printedCount = alarms.length
    if (count % 20 === 0) console.log(`${count} assessments`)
  }
  const options = { seed, assessmentCountMin: 200, pauseMsMax: 4000, concurrency: 3, onProgress }
  const { falseAlarms, ...counts } = await assessUnderChurn(options)
  console.log({ ...counts, falseAlarms: falseAlarms.length })
  return falseAlarms.length
}

process.exitCode = (await (check === 'faults' ? checkFaults() : checkChurn())) > 0 ? 1 : 0
