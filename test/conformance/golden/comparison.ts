// This module reduces a run of a golden case to what is compared: the exit code, standard output
// with volatile parts masked, and the lines of standard error that are not library logs.
import { explanationPatterns } from '../../connection/diagnosis/explanation-patterns.js'
import { normalizeOutput, withPrefix } from './masking.js'
import type { GoldenCase, Outcome } from './recording.js'
import { expectedOutcome } from './recording.js'
import { fillPlaceholders, type ReplayContext } from './replay.js'
import { replaceGroups } from './text.js'
import { applyVersionDifferences } from './version-differences.js'

export interface Comparable {
  exit: number
  stdout: string
  stderr: readonly string[]
}

export function toComparable(
  outcome: Outcome,
  testCase: GoldenCase,
  stage: ReplayContext,
): Comparable {
  return masked(applyVersionDifferences(outcome, testCase, stage, 'now'), testCase)
}

/** Returns the recorded outcome, adjusted for this client and for the addresses of this run. */
export function expectedComparable(testCase: GoldenCase, stage: ReplayContext): Comparable {
  const { exit, stdout, stderr } = expectedOutcome(testCase)
  const here = { ...stage, captured: new Map() }
  // All addresses have the same length, so encoded protobuf messages stay valid.
  const moved = Buffer.from(fillPlaceholders(stdout.toString('latin1'), here), 'latin1')
  const outcome = { exit, stdout: moved, stderr: fillPlaceholders(stderr, here) }
  return masked(applyVersionDifferences(outcome, testCase, stage, 'recorded'), testCase)
}

function masked({ exit, stdout, stderr }: Outcome, testCase: GoldenCase): Comparable {
  const { name, volatile, usage_omitted: isUsageOmitted } = testCase
  // The recording omits the usage text, because each tool has its own.
  const output = isUsageOmitted ? '' : normalizeOutput(stdout, volatile)
  return {
    exit,
    stdout: withoutRenewals(output, name),
    stderr: significantErrorLines(stderr, testCase),
  }
}

/** Collapses repeated renewal lines, because their number depends on the machine's speed. */
function withoutRenewals(output: string, name: string): string {
  const isTimed = /^lease\/keep-alive(-revoked)?\//.test(name)
  return isTimed ? output.replace(/^(.*TTL.*\n)\1+/m, '$1') : output
}

/** Library logs and terminal handling messages are not part of the interface. */
const ignoredLinePatterns = [
  /^\{"level":/,
  /^(INFO|WARNING|ERROR): \d{4}\//,
  /^\d{4}-\d\d-\d\d \d\d:\d\d:\d\d\.\d+ \w \| /,
  /^stty: /,
  // These are the hints for interactive users that precede an error.
  ...explanationPatterns.map(({ source }) => new RegExp(source.replaceAll('tsctl', 'etcdctl'))),
  /^The request may have been applied if it was the one that filled the database/,
  /; if the range is large, add --stream and a longer timeout; /,
  /^unknown format /,
  /^nothing was sent: the input needs three sections/,
  /^the members are /,
  /^to succeed if the member is already gone, add --if-present$/,
  /; that address is from the member list, so member /,
  /^--(sort-by|order|consistency|load) is /,
  /^to print the number, add --columns count/,
  /; the hexadecimal form of this one is /,
  /; to read the password from it, add --interactive=false$/,
  /^choose a new --data-dir, /,
  /^the permission types are /,
  /^a peer URL is /,
  /^$/,
]

function significantErrorLines(
  stderr: string,
  { name, volatile, usage_omitted: isUsageOmitted }: GoldenCase,
): string[] {
  // Only the first line of a panic is deterministic.
  const lines = stderr
    .replace(/^(panic: .*)$[\s\S]*/m, '$1')
    .replaceAll(/\btsctl\b/g, 'etcdctl')
    .split('\n')
    .flatMap((line) => (name.startsWith('cluster/no-quorum-') ? withoutDeadlineRace(line) : line))
    .filter((line) => !ignoredLinePatterns.some((form) => form.test(line)))
    .filter((line) => !isUsageOmitted || line.startsWith('Error: '))
  const text = withPrefix(volatile, 'stderr-re:').reduce(replaceGroups, lines.join('\n'))
  // 3.4 prints some lines twice.
  const unique = [...new Set(text.split('\n'))].filter((line) => line !== '')
  return volatile.includes('unordered') ? unique.sort() : unique
}

/**
 * Without a quorum, the client's deadline races with the server's response, as the recordings note.
 * That decides the error's text. It also decides whether tsctl warns that a write may have been
 * applied, which it must if the deadline passes before the last attempt is rejected.
 */
function withoutDeadlineRace(line: string): string[] {
  if (line.startsWith('The request may have been applied.')) return []
  const timeout = 'context deadline exceeded'
  return [line.replaceAll(`rpc error: code = Unknown desc = ${timeout}`, timeout)]
}
