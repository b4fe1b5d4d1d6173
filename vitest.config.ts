import { availableParallelism, totalmem } from 'node:os'
import { defineConfig, type TestUserConfig } from 'vitest/config'
import { BaseSequencer, type TestSpecification } from 'vitest/node'
import { compiledSource } from './test/support/runner/compiled-source.js'
import { SummaryReporter } from './test/support/runner/summary-reporter.js'
import { isolateTestEnvironment } from './test/support/runner/test-environment.js'
import {
  filesThatRunAlone,
  listTestFiles,
  tierOf,
  tiers,
  tiersOmittedBy,
} from './test/support/runner/tiers.mjs'
import { selectUsing } from './test/support/runner/using.js'

/**
 * Starts the files that take longest first, so that no worker is still running one after the others
 * have finished. vitest orders the files of one tier by their size.
 */
class LongestFirst extends BaseSequencer {
  override async sort(files: TestSpecification[]): Promise<TestSpecification[]> {
    const rank = ({ moduleId }: TestSpecification): number => tiers.indexOf(tierOf(moduleId))
    return (await super.sort(files)).sort((a, b) => rank(b) - rank(a))
  }
}

isolateTestEnvironment()

// Starting a process copies the page tables of the worker. With huge pages for glibc's allocator,
// that takes a fifth of the time.
process.env.GLIBC_TUNABLES = 'glibc.malloc.hugetlb=1'

/** V8's defaults suit a long-running server. A worker runs much code, and most of it briefly. */
const workerFlags = [
  // Larger heaps need fewer collections, and no core is free for the collector's own threads.
  ...['--min-semi-space-size=32', '--max-semi-space-size=32', '--initial-old-space-size=512'],
  '--single-threaded-gc',
  // The optimizing compiler would take a sixth of the processor time.
  '--max-inlined-bytecode-size-cumulative=200',
  // Later versions of V8 do not have this flag.
  ...(process.versions.v8.startsWith('11.3.') ? ['--interrupt-budget=150000'] : []),
]

/** A worker and the servers that it starts take up to about this much memory. */
const workerMemoryBytes = 2 ** 30

/** With more workers, the run would not end sooner than its longest file. */
const workersMax = 16

/**
 * A core serves several workers, because tests spend much of their time waiting for a deadline, the
 * disk or another process. VITEST_MAX_WORKERS overrides the result.
 */
function countWorkers({ perCore }: { perCore: number }): number {
  const memoryBytes = Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY)
  const byMemory = Math.floor(memoryBytes / workerMemoryBytes)
  return Math.max(1, Math.min(Math.ceil(availableParallelism() * perCore), byMemory, workersMax))
}

/** Watch mode must import the source itself, so that vitest sees which tests an edit affects. */
const isSingleRun =
  process.argv.includes('run') && !process.argv.some((arg) => /^(-w|--watch)$/.test(arg))

/**
 * The timeout only ends a test that hangs; it does not measure speed. A busy machine can stretch
 * seconds into minutes. In watch mode, a developer is waiting for the result.
 */
const timeoutMs = isSingleRun ? 300_000 : 30_000

/** A test of the scheduled tier can run dozens of times as many repetitions. */
const scheduledTestTimeoutMs = 4 * timeoutMs

const allFiles = 'test/**/*.test.ts'

interface TestSelection {
  include: string[]
  exclude: string[]
  tagsFilter?: string[]
}

function defineProject(mode: string, options: TestSelection & TestUserConfig) {
  const test: TestUserConfig = {
    tags: [{ name: 'etcd' }],
    env: { TEST_TIER: mode },
    setupFiles: ['test/support/s3/aws-isolation.mjs', 'test/support/runner/setup.ts'],
    pool: 'forks',
    // Without isolation, a worker reuses the modules that it has loaded. Each test must close what
    // it opens.
    isolate: false,
    // The quick tests wait less, and each further worker must load and compile the source again.
    maxWorkers: countWorkers({ perCore: mode === 'quick' ? 1.5 : 2.5 }),
    execArgv: workerFlags,
    testTimeout: mode === 'scheduled' ? scheduledTestTimeoutMs : timeoutMs,
    hookTimeout: timeoutMs,
    // The default of `expect.poll` is one second, which a stall of the machine can exceed.
    expect: { poll: { timeout: timeoutMs / 2 } },
    ...options,
  }
  return { plugins: isSingleRun ? [compiledSource] : [], test }
}

/** vitest runs the projects in the order of their `groupOrder`, and never two orders at once. */
function defineScheduledProjects(selection: TestSelection) {
  const { include, exclude } = selection
  const alone = filesThatRunAlone.filter((it) => include.includes(allFiles) || include.includes(it))
  const projects = [
    { name: 'parallel', exclude: [...exclude, ...alone] },
    ...alone.map((file, at) => ({
      name: `alone ${at + 1}`,
      include: [file],
      sequence: { groupOrder: at + 1 },
    })),
  ]
  return projects.map((project) => defineProject('scheduled', { ...selection, ...project }))
}

/** The mode selects tiers, as test/support/runner/tiers.mjs defines. */
export default defineConfig(({ mode }) => {
  const selection = {
    include: [allFiles],
    exclude: tiersOmittedBy(mode).map((tier) => `**/*.${tier}.test.ts`),
    ...(process.env.USING && selectUsing(listTestFiles(mode), process.env.USING)),
  }
  return defineProject(mode, {
    ...selection,
    ...(mode === 'scheduled' && { projects: defineScheduledProjects(selection) }),
    reporters: isSingleRun ? [new SummaryReporter()] : ['default'],
    sequence: { sequencer: LongestFirst },
  })
})
