// `check perf` and `check datascale` run load tests against a cluster and evaluate the results.

import { ownValue } from '../../platform/own-value.js'
import { defineGroup, etcdctl, subcommand } from '../command.js'
import type { ArgsDeclaration, FlagsOf } from '../command-line/arguments/declaration.js'
import { anyPrefix } from '../command-line/arguments/flag-values.js'
import { etcdctlChoice } from '../command-line/flags/etcdctl-choice.js'
import { type DatascaleOptions, runDatascale } from './check/datascale.js'
import { type PerfOptions, runPerf } from './check/perf.js'
import type { CheckOptions } from './check/setup.js'

export type CheckFlags = FlagsOf<ReturnType<typeof declareCheckFlags>>

type LoadName = 'small' | 'medium' | 'large' | 'huge'

const loadSize = etcdctlChoice({
  flag: '--load',
  values: { s: 'small', m: 'medium', l: 'large', xl: 'huge' },
  normalize: (text) =>
    ownValue({ small: 's', medium: 'm', large: 'l', xLarge: 'xl' }, text) ?? text,
  describeError: (text) => `unknown load option ${text}`,
})

type Loads<Options> = Readonly<Record<LoadName, Omit<Options, keyof CheckOptions>>>

const perfLoads: Loads<PerfOptions> = {
  small: { perSecond: 150, clients: 50, durationMs: 60_000 },
  medium: { perSecond: 1000, clients: 200, durationMs: 60_000 },
  large: { perSecond: 8000, clients: 500, durationMs: 60_000 },
  huge: { perSecond: 15_000, clients: 1000, durationMs: 60_000 },
}

const datascaleLoads: Loads<DatascaleOptions> = {
  small: { keyCount: 10_000, clients: 50 },
  medium: { keyCount: 100_000, clients: 200 },
  large: { keyCount: 1_000_000, clients: 500 },
  huge: { keyCount: 3_000_000, clients: 1000 },
}

const declareCheckFlags = (prefix: string) => (command: ArgsDeclaration) =>
  command
    .option(
      '--load <string>',
      'workload size: s(mall), m(edium), l(arge) or xl (xLarge)',
      loadSize,
      's',
    )
    .option('--prefix <string>', 'prefix of the keys that the check writes', anyPrefix, prefix)
    .option('--auto-compact', 'compact the history of the whole cluster afterwards', false)
    .option('--auto-defrag', 'defragment the endpoints afterwards', false)

export function parsePerfOptions({ load, ...checkOptions }: CheckFlags): PerfOptions {
  return { ...perfLoads[loadSize.resolve(load)], ...checkOptions }
}

export function parseDatascaleOptions({ load, ...checkOptions }: CheckFlags): DatascaleOptions {
  return { ...datascaleLoads[loadSize.resolve(load)], ...checkOptions }
}

export const checkCommand = defineGroup({
  datascale: subcommand('Checks how much memory the server needs for a number of keys', {
    origin: etcdctl('auto-compact', 'auto-defrag', 'load', 'prefix'),
    declareArgs: declareCheckFlags('/etcdctl-check-datascale/'),
    options: parseDatascaleOptions,
    run: runDatascale,
  }),
  perf: subcommand('Checks the write throughput and latency of the cluster', {
    origin: etcdctl('auto-compact', 'auto-defrag', 'load', 'prefix'),
    declareArgs: declareCheckFlags('/etcdctl-check-perf/'),
    options: parsePerfOptions,
    run: runPerf,
  }),
})
