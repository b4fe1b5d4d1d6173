// This module runs one seed: it damages a recorded data directory, salvages it, and checks the
// result against the model.
//
// A real etcd has run a seeded workload and was killed. The model is what it returned after each
// request. Superseded revisions of a key are not compared. A seed has one of these outcomes:
//
// - exact: Keys, leases, users, passwords, roles and authentication equal the model after the last
//   acknowledged request. If the end of the log is damaged, any request from the last intact entry
//   on counts.
// - inexact: The reported losses explain every difference, and no undamaged log continues the empty
//   store or an intact previous commit. Two differing copies of a record, or a request that etcd
//   releases apply differently, also allow this outcome. So does a compacted history whose first
//   record the last commit cannot confirm, if no more revisions are lost than precede that record.
// - excepted: The only other differences are in records that the damage changed without a visible
//   defect, and that the log no longer covers.
// - unreadable: The salvage fails, the database has no intact leaf of keys, and the log cannot be
//   replayed from its start.
//
// For every seed, the directory must be unchanged, and etcd must start on a copy if `doctor`
// accepts it, and serve the keys of an exact result. For every fifth seed, etcd must start from the
// restored result and serve its keys.
import { readFileSync } from 'node:fs'
import path from 'node:path'
import { disputeNotice } from '../../../src/data/salvage/replay/apply-rules.js'
import { isExact, type SalvageReport } from '../../../src/data/salvage/report.js'
import { salvage } from '../../../src/data/salvage/salvage.js'
import { SnapshotError } from '../../../src/data/snapshot/errors.js'
import { systemFiles } from '../../../src/platform/files/files.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import { findUnexplained } from './checks/differences.js'
import { checkDoctor, checkRestore } from './checks/etcd-checks.js'
import { doubtsOnlyStart, hasReadableKeys, mustBeExact } from './checks/recoverable.js'
import { readSnapshotState } from './checks/snapshot-state.js'
import { findUndetectable } from './checks/undetectable.js'
import { Choices } from './choices.js'
import { createScenario, type Scenario } from './damage/scenario.js'
import { hasContents, listChangeTimes, writeDirectory } from './directory.js'
import type { State } from './model.js'
import type { Recording } from './workload/record.js'

export const outcomes = ['exact', 'inexact', 'excepted', 'unreadable', 'failed'] as const

export interface SeedOptions {
  readonly seed: number
  readonly program: string
  readonly checksDoctor: boolean
  readonly checksRestore: boolean
}

interface Verdict {
  readonly outcome: (typeof outcomes)[number]
  readonly failures: readonly string[]
  readonly report?: SalvageReport
  readonly state?: State
}

export interface SeedResult extends Verdict {
  readonly scenario: Scenario
}

const seedsPerWorkload = 20

export const workloadOfSeed = (seed: number): number => Math.ceil(seed / seedsPerWorkload)

export async function simulateSalvage(
  recording: Recording,
  options: SeedOptions,
): Promise<SeedResult> {
  const { seed, program } = options
  const scenario = createScenario(recording, seed)
  using tempDir = temporaryDir('salvage-seed-')
  const { dir } = tempDir
  const damagedDir = path.join(dir, 'damaged')
  const file = path.join(dir, 'salvaged.db')
  writeDirectory(damagedDir, scenario.files)
  const changeTimes = listChangeTimes(damagedDir)
  const deps = { files: systemFiles, random: new Choices(0) }
  const verdict = await salvage(file, { path: damagedDir }, deps)
    .then((report) => judgeResult(scenario, report, readFileSync(file)))
    .catch((error: Error) => judgeError(scenario, error))
  const failures = [...verdict.failures]
  if (options.checksDoctor) {
    const copy = { program, dataDir: path.join(dir, 'copy') }
    const exactState = verdict.outcome === 'exact' ? verdict.state : undefined
    const check = checkDoctor(scenario, { damagedDir, exactState }, copy)
    failures.push(...(await check.catch((error: Error) => [`doctor: ${error.stack}`])))
  }
  if (options.checksRestore && verdict.state !== undefined) {
    const bumpRevision = seed % 2 === 0 ? 1_000_000_000 : 0
    const member = { program, dataDir: path.join(dir, 'restored'), bumpRevision }
    const check = checkRestore(file, verdict.state, member)
    failures.push(...(await check.catch((error: Error) => [`restore: ${error.message}`])))
  }
  if (listChangeTimes(damagedDir) !== changeTimes || !hasContents(damagedDir, scenario.files)) {
    failures.push('directory: it was changed')
  }
  const outcome = failures.length > 0 ? 'failed' : verdict.outcome
  return { ...verdict, scenario, failures, outcome }
}

function judgeResult(scenario: Scenario, report: SalvageReport, image: Buffer): Verdict {
  const { losses } = report
  const state = readSnapshotState(image)
  const claim = isExact(losses) ? 'exact' : 'inexact'
  const differs = findUnexplained(scenario, { state, losses }).length > 0
  const unexplained = differs
    ? findUnexplained(scenario, { state, losses }, findUndetectable(scenario))
    : []
  const failures = unexplained.map(
    ({ subject, expected, actual }) =>
      `${claim}: ${subject}: expected ${JSON.stringify(expected)}, found ${JSON.stringify(actual)}`,
  )
  // The directory does not show which patch release has checked the permissions of a request.
  const isDisputed =
    scenario.recording.plan.usesAuthentication && report.notices.includes(disputeNotice)
  const isDoubtful = isDisputed || doubtsOnlyStart(scenario, losses)
  if (claim === 'inexact' && !isDoubtful && mustBeExact(scenario)) {
    failures.push('needless loss: the log continues an intact state')
  }
  const reported = [report.revision, report.keyCount, report.isAuthEnabled].join()
  const stored = [state.revision, state.keys.size, state.settings.has('authentication')].join()
  if (reported !== stored) {
    failures.push(`report: the revision, keys and authentication are ${stored}, not ${reported}`)
  }
  return { outcome: differs ? 'excepted' : claim, failures, report, state }
}

function judgeError(scenario: Scenario, error: Error): Verdict {
  return error instanceof SnapshotError && !hasReadableKeys(scenario)
    ? { outcome: 'unreadable', failures: [] }
    : { outcome: 'failed', failures: [`error: ${error.stack}`] }
}
