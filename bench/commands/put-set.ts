// This benchmark changes one field of a JSON value, with `put --set` and with the pipeline that it
// replaces. It needs hyperfine and jq.
import { execFileSync } from 'node:child_process'
import { checkout } from '../../test/support/programs/program.js'
import { budgets } from '../budgets.js'
import type { BenchContext } from '../core-benchmarks.js'
import { compareSamples, median, pairedRatios } from '../harness/comparison.js'
import { findExecutable } from '../harness/last-release.js'
import { timeCommandsMs } from '../harness/launcher.js'
import { clientEnv, isInstalled } from '../harness/processes.js'
import { serviceOf } from './fields.js'

const key = 'bench/service'
const pipeline = `etcdctl get ${key} --print-value-only | jq -cj .port=9090 | etcdctl put ${key}`

export async function benchPutSet({ dir, server, print }: BenchContext): Promise<void> {
  const missing = ['hyperfine', 'jq'].find((program) => !isInstalled(program))
  if (missing !== undefined) return print(`put-set: SKIPPED, ${missing} is not installed`)
  const executable = findExecutable({ name: '', folder: checkout })
  if (executable === undefined) return print('put-set: SKIPPED, the executable is not built')
  const env = clientEnv(server.port)
  execFileSync('etcdctl', ['put', key, serviceOf(0)], { env })
  const commands = [
    [...executable.argv, 'put', key, '--set', 'port=9090'],
    ['sh', '-c', pipeline],
  ]
  const samples = await timeCommandsMs(commands, { env, dir, executables: executable.argv })
  const [ours = [], theirs = []] = samples
  const comparison = compareSamples(
    'put --set',
    { name: executable.name, samples: ours },
    { name: 'etcdctl get | jq | etcdctl put', samples: theirs },
    { digits: 1, unit: 'ms', goal: budgets.putSet },
  )
  print({ ...comparison, ratio: median(pairedRatios(samples)) })
}
