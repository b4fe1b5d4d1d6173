// This module runs one kind with one seed. It compares the verdict of `doctor --from` with what the
// server does on that directory. For a fault, it then follows the remedy, and compares them again.
import { run } from '../../support/cli/run.js'
import { callOptions, Drill, type Programs, retry } from './drill.js'
import { faultKinds } from './fault-kinds.js'
import { healthyKinds } from './healthy-kinds.js'
import type { Kind } from './kind.js'
import type { Member } from './member.js'

export const kinds: readonly Kind[] = [...healthyKinds, ...faultKinds]

interface Row {
  readonly result: string
  readonly problem?: string
  readonly seen: string
  readonly remedy?: string
}

/** A remedy can reveal another problem, as the v2 keys after the v2 requests. */
const remedyCountMax = 2

/** Returns the disagreement, or undefined if there is none. */
export async function simulateKind(
  kind: Kind,
  { seed, programs }: { seed: number; programs: Programs },
): Promise<string | undefined> {
  await using drill = new Drill(seed, programs)
  const subject = await kind.create(drill)
  let problems = await runDoctor(subject)
  const observe = kind.observe ?? observeMember
  if (kind.problem === undefined) {
    if (problems.length > 0) return `false alarm: ${describe(problems)}`
    const trouble = await observe(drill, subject)
    return trouble && `doctor passes, but: ${trouble}`
  }
  const trouble = await withRestoredFiles(drill, subject, kind, () => observe(drill, subject))
  if (problems.length === 0) return `doctor passes, but: ${trouble ?? 'the fault has no effect'}`
  if (trouble === undefined) return `the member works, but: ${describe(problems)}`
  if (problems[0]?.problem !== kind.problem) return `another problem: ${describe(problems)}`
  for (let count = 0; count < remedyCountMax && problems.length > 0; count++) {
    await kind.repair?.(drill, subject, problems[0]?.remedy ?? '')
    problems = await runDoctor(subject)
  }
  if (problems.length > 0) return `after the remedy: ${describe(problems)}`
  const remaining = await observeMember(drill, subject)
  return remaining && `after the remedy, doctor passes, but: ${remaining}`
}

const describe = (rows: readonly Row[]): string =>
  rows.map(({ problem, seen }) => `${problem}: ${seen}`).join('; ')

/** Working members get these warnings about a later upgrade, which the drill does not make. */
const upgradeWarnings = ['oldRequests', 'recentMembers']

/** Returns the failures and warnings, except `upgradeWarnings`. */
async function runDoctor({ dataDir, walDir }: Member): Promise<Row[]> {
  const walArgs = walDir === undefined ? [] : ['--wal-dir', walDir]
  const { code, stdout, stderr } = await run([
    'doctor',
    '--from',
    dataDir,
    ...walArgs,
    '-w',
    'json',
  ])
  if (stdout.length === 0) throw new Error(stderr)
  const rows: Row[] = JSON.parse(`${stdout}`)
  const problems = rows.filter(
    ({ problem }) => problem !== undefined && !upgradeWarnings.includes(problem),
  )
  if (code !== Number(rows.some(({ result }) => result === 'failure')))
    throw new Error(`exit code ${code}: ${describe(rows)}`)
  return problems
}

/** Starts the member, and returns why it does not accept a write or lacks the expected keys. */
async function observeMember(drill: Drill, subject: Member): Promise<string | undefined> {
  subject.spawn()
  // Some damage leaves etcd running without ever serving clients.
  const serves = await subject.waitUntilServing().catch(() => false)
  if (!serves) return `it does not start: ${subject.exitReason}`
  const put = () => subject.call(({ kv }) => kv.put({ key: Buffer.from('/probe') }, callOptions))
  try {
    await (drill.members.filter(({ isRunning }) => isRunning).length > 1 ? retry(put) : put())
  } catch (error) {
    return `it accepts no write: ${error}`
  }
  const keys = await retry(() => drill.readKeys(subject))
  return keys === drill.expected ? undefined : 'it serves other keys'
}

/** Undoes what a start changes in damaged files, so that the remedy finds what doctor has seen. */
async function withRestoredFiles<T>(
  drill: Drill,
  subject: Member,
  { requires }: Kind,
  start: () => Promise<T>,
): Promise<T> {
  const dirs = requires === 'mounts' ? [] : [subject.dataDir, subject.walDir ?? []].flat()
  for (const dir of dirs) await drill.shell(`cp -a ${dir} ${dir}.copy`)
  const result = await start()
  await subject.stop('SIGKILL')
  for (const dir of dirs) await drill.shell(`rm -r ${dir} && mv ${dir}.copy ${dir}`)
  return result
}
