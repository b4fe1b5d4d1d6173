// This vitest reporter prints only what needs attention: each failure in full with its console
// output, the skipped tests by reason, and the totals.
import {
  DefaultReporter,
  type RunnerTestFile,
  type TestCase,
  type TestModule,
  type TestSpecification,
} from 'vitest/node'
import './skipping.js'

/** Without a terminal, a line after this many files shows that a long run is making progress. */
const progressIntervalFiles = 100

/** The files of one reason are listed up to this number. */
const listedFilesMax = 3

export class SummaryReporter extends DefaultReporter {
  #fileCount = 0
  #finishedCount = 0

  constructor() {
    super({ silent: 'passed-only' })
  }

  override onTestRunStart(specifications: readonly TestSpecification[]): void {
    super.onTestRunStart(specifications)
    this.renderSucceed = false
    this.#fileCount = specifications.length
  }

  protected override printTestModule(module: TestModule): void {
    if (module.state() === 'failed') super.printTestModule(module)
    if (++this.#finishedCount % progressIntervalFiles === 0 && !this.isTTY)
      this.log(`${this.#finishedCount} of ${this.#fileCount} files have run`)
  }

  protected override printTestCase(state: ReturnType<TestModule['state']>, test: TestCase): void {
    const result = test.result()
    if (result.state !== 'failed') return
    super.printTestCase(state, test)
    // The full report comes at the end, which a job that exceeds its timeout never reaches.
    for (const { message } of result.errors) this.log(`       ${message}`)
  }

  override reportTestSummary(files: RunnerTestFile[], errors: unknown[], leakCount: number): void {
    const { testNamePattern, tagsFilter } = this.ctx.config
    const isFiltered = testNamePattern !== undefined || tagsFilter !== undefined
    const skipped = this.ctx.state.getTestModules().flatMap((module) =>
      [...module.children.allTests('skipped')].flatMap((test) => {
        const reason = skipReasonOf(test)
        // vitest also counts as skipped what a filter leaves out, and what follows a failed hook.
        if (reason === undefined && (isFiltered || module.state() === 'failed')) return []
        return { file: module.relativeModuleId, reason: reason ?? 'NO REASON IS GIVEN' }
      }),
    )
    for (const line of formatSkipped(skipped)) this.log(line)
    super.reportTestSummary(files, errors, leakCount)
    const isAllSkipped = this.ctx.state.getTestModules().every((it) => it.state() === 'skipped')
    if (testNamePattern !== undefined && isAllSkipped) {
      this.error(`Error: no test with ${testNamePattern} in its name has run`)
      process.exitCode = 1
    }
  }
}

function skipReasonOf(test: TestCase): string | undefined {
  const result = test.result()
  return (result.state === 'skipped' ? result.note : undefined) ?? test.meta().skipReason
}

/** Returns two lines for each reason: the number of its tests, and their files. */
export function formatSkipped(tests: readonly { file: string; reason: string }[]): string[] {
  const reasons = [...new Set(tests.map(({ reason }) => reason))].sort()
  return reasons.flatMap((reason) => {
    const group = tests.filter((test) => test.reason === reason)
    const files = [...new Set(group.map(({ file }) => file))].sort()
    const unlistedCount = files.length - listedFilesMax
    const rest = unlistedCount > 0 ? ` and ${unlistedCount} more` : ''
    return [
      `${group.length} skipped: ${reason}`,
      `    in ${files.slice(0, listedFilesMax).join(', ')}${rest}`,
    ]
  })
}
