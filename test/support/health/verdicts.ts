// This module runs `status`, `doctor` and `top` in this process, and reads their verdicts.
import { createTsctl } from '../cli/tsctl.js'

export interface Problem {
  readonly problem: string
  readonly seen: string
  readonly isFailure: boolean
}

interface DoctorRow {
  readonly step: string
  readonly result: string
  readonly problem?: string
  readonly seen: string
}

/** The other steps have warnings about a busy machine or an old version. */
const healthSteps = ['quorum', 'leader', 'consistency', 'alarms']

/** `flags` are the endpoints and the timeout. */
const tsctl = createTsctl()

export async function runStatus(flags: readonly string[]) {
  const { code, stdout, shown } = await tsctl('status', flags)
  const lines = stdout.trimEnd().split('\n')
  const unhealthyRows = lines.slice(1, -1).filter((line) => !/^\S+ +\S+ +healthy /.test(line))
  return { isHealthy: code === 0, summary: lines.at(-1) ?? '', unhealthyRows, shown }
}

export async function runDoctor(flags: readonly string[]) {
  const { stdout } = await tsctl('doctor --all -w=json', flags)
  const rows: DoctorRow[] = JSON.parse(stdout)
  const problems = rows.flatMap(({ step, result, problem = '', seen }): Problem[] =>
    result === 'failure' || (result === 'warning' && healthSteps.includes(step))
      ? [{ problem, seen, isFailure: result === 'failure' }]
      : [],
  )
  const seenAt = (name: string) => rows.find((it) => it.step === name && it.result === 'ok')?.seen
  return { problems, quorum: seenAt('quorum'), consistency: seenAt('consistency') }
}

/** Returns the report, or the error. */
export const runTop = async (endpoints: string): Promise<string> =>
  (await tsctl('top --for=100ms -w=json --command-timeout=5s', endpoints)).shown
