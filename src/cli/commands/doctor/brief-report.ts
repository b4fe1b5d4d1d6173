// This module condenses the findings about a cluster for a terminal: one line for each kind of
// check that passed, and then every finding that needs attention.
import { type DiagnosisStep, diagnosisSteps } from '../../../connection/diagnosis/diagnosis.js'
import type { FindingRow } from './finding.js'

/** The steps that share a line, which lists their names. Any other step has its own line. */
const kinds: Readonly<Record<string, readonly DiagnosisStep[]>> = {
  connection: ['name', 'address', 'tcp', 'tls', 'http2'],
  requests: ['login', 'permissions', 'read', 'write'],
  performance: ['disk', 'peers', 'elections', 'watchers', 'load'],
  maintenance: ['quota', 'fragmentation', 'alarms', 'clock', 'history'],
}

const kindOf = (step: DiagnosisStep): string =>
  Object.keys(kinds).find((kind) => kinds[kind]?.includes(step)) ?? step

/** A check that has passed keeps its own line if it has advice. */
const hasPassed = ({ result, isIncomplete, remedy }: FindingRow): boolean =>
  result === 'ok' && !isIncomplete && remedy === undefined

export function condenseFindings(findings: readonly FindingRow[]): FindingRow[] {
  const textsByKind = new Map<string, string[]>()
  for (const step of diagnosisSteps) {
    const kind = kindOf(step)
    const rows = findings.filter((row) => row.step === step)
    const passed = rows.filter(hasPassed)
    // A name in a list stands for all members, so one that has a problem withholds it.
    const isListed = passed.length > 0 && passed.length === rows.length
    const texts = kind === step ? passed.map(({ seen }) => seen) : isListed ? [step] : []
    if (texts.length > 0) textsByKind.set(kind, [...(textsByKind.get(kind) ?? []), ...texts])
  }
  const lines = [...textsByKind].map(([kind, texts]): FindingRow => {
    const seen = [...new Set(texts)].join(kind in kinds ? ', ' : '; ')
    return { step: kind, result: 'ok', seen }
  })
  return [...lines, ...mergeOldVersions(findings.filter((row) => !hasPassed(row)))]
}

/** Replaces the warnings about the same old version with one that lists their endpoints. */
function mergeOldVersions(rows: readonly FindingRow[]): FindingRow[] {
  return rows.flatMap((row) => {
    const equal = rows.filter((it) => it.problem === 'oldServer' && it.version === row.version)
    if (equal.length < 2 || !equal.includes(row)) return row
    if (row !== equal[0]) return []
    const endpoints = equal.map(({ endpoint }) => endpoint).join(', ')
    return { ...row, seen: `${endpoints} run etcd ${row.version}, which no longer receives fixes` }
  })
}

/** Adds a row that says why the members' data was not compared, if that check did not run. */
export function withConsistencyRow(findings: readonly FindingRow[]): readonly FindingRow[] {
  if (findings.some(({ step }) => step === 'consistency')) return findings
  // Without a problem, the check is skipped only behind a proxy or on kine.
  const isBlocked = findings.some(
    ({ result, problem }) => result === 'failure' || problem === 'tooSlow',
  )
  const seen = isBlocked
    ? "the members' data was not compared; run `doctor` again when the problems are solved"
    : "the members' data was not compared; run `doctor` with a working member's own endpoint"
  return [...findings, { step: 'consistency', result: 'ok', seen, isIncomplete: true }]
}
