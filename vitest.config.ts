import { defineConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'

/**
 * These take ten seconds and more, some of them in few lines: the others go by their size. They
 * begin first, the longest before all, so that no worker is left over with one.
 */
const longest = [
  'conformance/golden.test.ts',
  'web/page.test.ts',
  'diagnosis/diagnosis.test.ts',
  'conformance/golden-etcdctl.test.ts',
  'conformance/mixed-cluster.test.ts',
  'docs/commands.test.ts',
  'server/recovery/crash.test.ts',
  'conformance/directory.test.ts',
  'conformance/cluster.test.ts',
  'simulation/simulation.test.ts',
  'test-server/cluster.test.ts',
  'conformance/snapshot-matrix.test.ts',
  'conformance/tutorial.test.ts',
  'package.test.ts',
  'docs/samples.test.ts',
  'docs/pages.test.ts',
  'commands/lock.test.ts',
  'server/full-memory.test.ts',
  'commands/check.test.ts',
  'conformance/cluster-chaos.test.ts',
  'web/members.test.ts',
  'server/recovery/etcd-directory.test.ts',
  'client/frozen.test.ts',
  'conformance/cluster-partition.test.ts',
  'conformance/server-words.test.ts',
  'docs/programs.test.ts',
  'backup/proving.test.ts',
  'backup/restored.test.ts',
  'conformance/cluster-leaderless.test.ts',
]

class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const place = ({ moduleId }: TestSpecification): number => {
      const at = longest.findIndex((name) => moduleId.endsWith(name))
      return at < 0 ? longest.length : at
    }
    return (await super.sort(files)).sort((a, b) => place(a) - place(b))
  }
}

/**
 * The limit ends a test that hangs; it does not measure speed. A CI machine may be busy enough to
 * stretch seconds into a minute. Slow files raise the limit themselves with allowSlowTests().
 */
const timeoutMs = process.env.CI ? 300_000 : 30_000

export default defineConfig({
  test: {
    include: ['test/**/*.test.ts'],
    setupFiles: ['test/support/seed.ts'],
    pool: 'forks',
    // A worker keeps the sources that it has loaded. A test closes what it opens, as it should anyway.
    isolate: false,
    // Five for two cores: half of the time a test waits for a deadline, a disk or another process.
    maxWorkers: 5,
    testTimeout: timeoutMs,
    hookTimeout: timeoutMs,
    sequence: { sequencer: LongestFirst },
  },
})
