// This benchmark gives a quick verdict on a change to the command line (`npm run bench -- get`). It
// takes a row for each kind of work from the other benchmarks: short commands, round trips, and
// `get` and `watch` in bulk.
import { type BenchContext, benchLargeGet } from '../core-benchmarks.js'
import { benchFormats } from './formats.js'
import { benchRoundTrips } from './latency.js'
import { benchShortCommands } from './short-commands.js'

export async function benchSample(bench: BenchContext): Promise<void> {
  await benchShortCommands(bench, 'sample')
  if (!bench.hasEtcd)
    return bench.print('round trips and large outputs: SKIPPED, etcd and etcdctl are not installed')
  await benchRoundTrips(bench)
  await benchLargeGet(bench)
  await benchFormats(bench, 'sample')
}
