// This module checks one situation: it creates it, requires the expected finding and no other,
// executes the remedy exactly as it is printed, and requires that the finding is then gone.
import assert from 'node:assert/strict'
import type { Program } from '../servers/cluster.js'
import { type CommandRunner, commandLinesOf, formatCommandLine } from './command-runners.js'
import {
  type CreatedSituation,
  type ReportedFinding,
  type Situation,
  SituationResources,
} from './situation.js'

export interface CheckOptions {
  readonly program: Program
  readonly runner: CommandRunner
  /** Whether findings that other work on the machine can cause are ignored, unless expected. */
  readonly isMachineBusy: boolean
}

/** The problems that a healthy cluster really has while its machine is overloaded. */
const timingProblems = [
  ...['slowRead', 'slowWrite', 'slowDisk', 'slowCommit', 'slowPeer'],
  ...['leaderChanged', 'frequentElections', 'behind', 'lateHeartbeats', 'slowRequests'],
  ...['longApply', 'writeStalled'],
]

/** Returns the expected finding as it was reported. Rejects if the situation fails its check. */
export async function checkSituation(
  situation: Situation,
  { program, runner, isMachineBusy }: CheckOptions,
): Promise<ReportedFinding | undefined> {
  const { args, finding: expected, alsoAllowed = [] } = situation
  // The finding `oldServer` is true of every cluster of etcd 3.4.
  const allowed = ['oldServer', ...alsoAllowed, ...(isMachineBusy ? timingProblems : [])]
  const assertNoOthers = (findings: readonly ReportedFinding[]): void => {
    const others = findings.filter(({ problem }) => !allowed.includes(problem))
    assert(others.length === 0, `unexpected findings: ${describe(others)}`)
  }
  await using resources = new SituationResources(program)
  const created = await situation.create(resources)
  const before = await readFindings(args, created, runner)
  if (expected === 'none') {
    assertNoOthers(before)
    return undefined
  }
  const isExpected = ({ problem, message }: ReportedFinding): boolean =>
    problem === expected.problem && (expected.message?.test(message) ?? true)
  const finding = before.find(isExpected)
  const expectation = `${expected.problem} ${expected.message ?? ''}`
  assert(finding !== undefined, `expected ${expectation}, but found: ${describe(before)}`)
  assertNoOthers(before.filter(({ problem }) => problem !== expected.problem))

  const after = await readFindings(args, await executeRemedy(finding, created, runner), runner)
  assert(!after.some(isExpected), `the finding remains after its remedy: ${describe(after)}`)
  assertNoOthers(after)
  await created.verifyRecovery?.()
  return finding
}

/** Returns the situation with the flags that apply after the remedy. */
async function executeRemedy(
  finding: ReportedFinding,
  created: CreatedSituation,
  runner: CommandRunner,
): Promise<CreatedSituation> {
  const flags = await created.followAdvice?.(finding)
  const lines = created.areCommandsFallback ? [] : commandLinesOf(finding.remedy ?? '')
  for (const line of lines) {
    const { code, stdout, stderr } = await runner(line, created.env ?? {}, created.input)
    assert(code === 0, `the remedy exits with ${code}: ${line}\n${stdout}${stderr}`)
  }
  return flags === undefined ? created : { ...created, flags }
}

/** A row of `doctor`, which has `seen`, or a finding of `top`, which has `message`. */
interface JsonFinding {
  readonly problem?: string
  readonly seen?: string
  readonly message?: string
  readonly remedy?: string
}

async function readFindings(
  args: readonly string[],
  { endpoints, context, flags = [], env = {} }: CreatedSituation,
  runner: CommandRunner,
): Promise<ReportedFinding[]> {
  const cluster = context === undefined ? `--endpoints=${endpoints.join()}` : `--context=${context}`
  const argv = ['tsctl', ...args, cluster, ...flags, '--write-out=json']
  const { stdout, stderr } = await runner(formatCommandLine(argv), env)
  assert(stdout !== '', `${args.join(' ')} printed no report: ${stderr}`)
  const output: JsonFinding[] | { findings: JsonFinding[] } = JSON.parse(stdout)
  return (Array.isArray(output) ? output : output.findings).flatMap(
    ({ problem, seen, message, remedy }) =>
      problem ? [{ problem, message: message ?? seen ?? '', remedy: remedy ?? undefined }] : [],
  )
}

const describe = (findings: readonly ReportedFinding[]): string =>
  findings.map(({ problem, message }) => `\n  ${problem}: ${message}`).join('') || 'nothing'
