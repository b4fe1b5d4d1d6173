// `Planner` makes the changes that a user requests in a UI. Each change first becomes a plan: a
// list of steps that each write or delete one key. The plan is checked against the user's
// permissions and the context's guards (configured write restrictions), previewed, and then
// executed exactly as previewed. It can be undone afterward. A key is written only if it has not
// changed since the plan was made, so concurrent changes are never overwritten.

import assert from 'node:assert'
import type { GuardError } from '../../../../connection/contracts/guard.js'
import {
  childPrefix,
  directoryRanges,
  type KeyDirectory,
} from '../../../../data/keyspace/key-directory.js'
import { applyChanges, findDeniedKey } from '../../../../data/keyspace/plans/apply.js'
import {
  isSkipped,
  type PlannedChange,
  planChange,
  planSync,
} from '../../../../data/keyspace/plans/plan.js'
import { findGuardRefusal } from '../../../../data/keyspace/plans/plan-checks.js'
import type { Source } from '../../../../data/keyspace/sources/source.js'
import { formatCount } from '../../../../platform/plural.js'
import { type KeyRange, prefixRange } from '../../../../protocol/etcd/key-range.js'
import type { KeyValueView } from '../../../../protocol/etcd/key-value-view.js'
import { argToBytes, bytesToArg } from '../../../framework/arguments/argument.js'
import { formatKeyCount, type PluralForms } from '../../../framework/plans/plan-notices.js'
import type { UndoRecorder } from '../../../framework/plans/undo.js'
import type { Destination } from '../../../framework/sources/destination.js'
import { commandArgs } from '../../../framework/suggested/command-args.js'
import { kubectlEditHint, type ValueDecoder } from '../../../output/text/decode.js'
import { type ChangeSummarizer, createChangeSummarizer } from '../history/change-summary.js'
import { changeKindOf } from '../keys/rows.js'
import { diffValues } from '../keys/value.js'
import type { ChangeIntent, Plan, PlanItem, WriteResult } from '../protocol.js'
import { ScreenError } from '../screen-error.js'
import { collectUndeleteSteps } from './undelete-plan.js'
import type { UndoableWrite } from './undo-summary.js'

interface PlannerDeps {
  readonly decoder: ValueDecoder
  readonly destination: Destination
  /** Opens the latest state of the cluster. It is never served from a cache. */
  openLatest(): Promise<Source>
  /** Calls `read` with the latest state, which stays open until `read` has finished. */
  withLatest<T>(read: (source: Source) => Promise<T>): Promise<T>
  /** Opens the state at a past revision or time. */
  openAt(at: string): Promise<Source>
  /**
   * Creates a recorder of old values, so that a write can still be undone after the next
   * compaction. `report` receives the command that does so.
   */
  createUndoRecorder(report: (command: string) => void): UndoRecorder
  onUndoableWrite(write: UndoableWrite): void
  formatCommand(args: readonly string[]): string
}

interface PreparedPlan {
  readonly title: string
  readonly steps: readonly PlannedChange[]
  readonly notes: readonly string[]
  /** The equivalent tsctl command. For an executed plan, it is the command that undoes it. */
  readonly command: string
  /** The ID of the write that this plan undoes completely, if any. */
  readonly undoneId?: number | undefined
}

/**
 * The maximum number of previewed plans that are kept for `write`. The same limit applies to the
 * executed plans that are kept for undo.
 */
const maxRetained = 20

/** The maximum number of steps in a plan. Larger changes must be made on the command line. */
const maxSteps = 20_000
/** The maximum total size of the keys, old values and new values in a plan. */
const maxPlanBytes = 64 * 1024 * 1024

const maxPreviewItems = 500

const separator = Buffer.from('/')

export class Planner {
  readonly #deps: PlannerDeps
  readonly #plans = new Map<number, PreparedPlan>()
  readonly #writes = new Map<number, PreparedPlan & { result: WriteResult }>()
  #lastId = 0

  constructor(deps: PlannerDeps) {
    this.#deps = deps
  }

  async plan(intent: ChangeIntent): Promise<Plan> {
    const prepared = await this.#prepare(intent)
    const { title, steps, notes, command } = prepared
    const id = ++this.#lastId
    storeBounded(this.#plans, id, prepared)
    const rejection = await this.#findRejection(steps)
    const { decoder } = this.#deps
    const summarize = await createChangeSummarizer(decoder)
    const [firstStep, ...others] = steps
    const isSingleKey = firstStep !== undefined && others.length === 0
    const deleted = steps.filter(({ value }) => value === undefined).length
    return {
      id,
      title,
      items: steps.slice(0, maxPreviewItems).map((step) => toPlanItem(step, summarize)),
      lines: isSingleKey
        ? await diffValues(
            { key: firstStep.key, before: firstStep.before?.value, after: firstStep.value },
            decoder,
            { isExact: true },
          )
        : [],
      writtenCount: steps.length - deleted,
      addedCount: steps.filter(({ before }) => before === undefined).length,
      deletedCount: deleted,
      notes: [...notes],
      refusal: rejection,
      command,
    }
  }

  /**
   * Executes the plan with the given ID. Keys that have changed since it was made, or that the user
   * may not write, are skipped and reported.
   */
  async write(id: number): Promise<WriteResult> {
    const prepared = this.#plans.get(id)
    if (prepared === undefined)
      throw new ScreenError('this preview has expired: preview the change again')
    this.#plans.delete(id)
    const { connection, call } = this.#deps.destination
    const writeId = ++this.#lastId
    let changedCount = 0
    let command = ''
    const undo = this.#deps.createUndoRecorder((undoCommand) => {
      const undoneId = changedCount === prepared.steps.length ? prepared.undoneId : undefined
      command = undoCommand
      this.#deps.onUndoableWrite({ id: writeId, title: prepared.title, command, undoneId })
    })
    const revisions = new Set<number>()
    const { writtenCount, deletedCount, conflictingKeys, deniedKeys } = await applyChanges(
      connection,
      asOneBatch(prepared.steps),
      {
        call,
        leaseFor: async (lease) => String(lease),
        onProgress: () => undefined,
        onUnconfirmed: (batch) => undo.addUnconfirmed(batch),
        async onWritten(batch, writeInfo) {
          revisions.add(writeInfo.revision)
          changedCount += batch.length
          await undo.add(batch, writeInfo)
        },
      },
    ).finally(() => undo.finish())
    const skippedKeys = [
      ...conflictingKeys.map((key) => ({ key: bytesToArg(key), reason: 'changed' as const })),
      ...deniedKeys.map((key) => ({ key: bytesToArg(key), reason: 'denied' as const })),
    ]
    const skippedKeySet = new Set(skippedKeys.map(({ key }) => key))
    const steps = prepared.steps.filter(({ key }) => !skippedKeySet.has(bytesToArg(key)))
    const revision = Math.max(0, ...revisions)
    const result = {
      id: writeId,
      title: prepared.title,
      writtenCount,
      deletedCount,
      revision,
      skippedKeys,
    }
    storeBounded(this.#writes, writeId, { ...prepared, steps, command, result })
    return result
  }

  /** Returns the writes that can be undone, newest first. */
  undoableWrites(): WriteResult[] {
    return [...this.#writes.values()].map(({ result }) => result).reverse()
  }

  async #findRejection(steps: readonly PlannedChange[]): Promise<string | undefined> {
    const { connection, call } = this.#deps.destination
    let rejection: GuardError | undefined
    for (const step of steps) rejection = findGuardRefusal(step, connection.guard, rejection)
    if (rejection !== undefined) return `${rejection.message}; ${rejection.hint}`
    const denied = await findDeniedKey(connection, asOneBatch(steps), call)
    return denied && `this user may not write ${bytesToArg(denied)}`
  }

  async #prepare(intent: ChangeIntent): Promise<PreparedPlan> {
    const { formatCommand } = this.#deps
    switch (intent.what) {
      case 'put':
        return this.#preparePut(intent)
      case 'delete': {
        const steps = await this.#deletionSteps({
          key: argToBytes(intent.key),
          range_end: Buffer.alloc(0),
        })
        if (steps.length === 0) throw new ScreenError('this key has already been deleted')
        const title = `Delete ${intent.key}`
        return {
          title,
          steps,
          notes: leasedDeletionsNote(steps),
          command: formatCommand(commandArgs(['del'], [intent.key])),
        }
      }
      case 'deleteLevel': {
        const { prefix } = intent
        // Delete only the keys inside the directory, never a sibling whose name starts with the
        // same characters.
        const below = childPrefix({ prefix: argToBytes(prefix), separator })
        const steps = await this.#deletionSteps(prefixRange(below))
        const title = `Delete everything below ${prefix}`
        return {
          title,
          steps,
          notes: leasedDeletionsNote(steps),
          command: formatCommand(commandArgs(['del'], [bytesToArg(below)], ['--prefix'])),
        }
      }
      case 'restore':
        return this.#prepareRestore(intent)
      case 'undelete':
        return this.#prepareUndelete(intent)
      case 'undo':
        return this.#prepareUndo(intent.write)
    }
  }

  async #preparePut({
    key: name,
    value,
    revision,
  }: ChangeIntent & { what: 'put' }): Promise<PreparedPlan> {
    const key = argToBytes(name)
    const [kv] = await (await this.#deps.openLatest()).get([key])
    if ((kv?.modRevision ?? 0) !== revision) {
      throw new ScreenError(
        revision === 0
          ? 'this key already exists'
          : 'another client has changed this key since it was loaded',
      )
    }
    const lease = kv?.lease ?? 0n
    const step = planStep(key, { current: kv, desired: { value: argToBytes(value), lease } })
    rejectKubernetesObjects([step])
    const title = revision === 0 ? `New key ${name}` : `Change ${name}`
    const args = commandArgs(['put', ...(lease === 0n ? [] : ['--ignore-lease'])], [name, value])
    return { title, steps: [step], notes: [], command: this.#deps.formatCommand(args) }
  }

  async #deletionSteps(range: KeyRange): Promise<PlannedChange[]> {
    const steps = new StepCollector()
    for await (const kvs of (await this.#deps.openLatest()).keyValues(range, {
      detail: 'values',
    })) {
      for (const kv of kvs) steps.add(planStep(kv.key, { current: kv, desired: undefined }))
    }
    rejectKubernetesObjects(steps.steps)
    return steps.steps
  }

  async #prepareRestore({
    key,
    prefix,
    at,
  }: ChangeIntent & { what: 'restore' }): Promise<PreparedPlan> {
    const [latest, desired] = [await this.#deps.openLatest(), await this.#deps.openAt(at)]
    // The command names the revision, because a time such as `20m` means another one later.
    const revision = String(await desired.revision())
    const directory: KeyDirectory = { prefix: argToBytes(key ?? prefix), separator }
    const ranges =
      key === undefined
        ? directoryRanges(directory).slice(-1)
        : [{ key: directory.prefix, range_end: Buffer.alloc(0) }]
    const rules = { prune: key !== undefined, onlyNew: false, leases: 'skip' } as const
    const steps = new StepCollector()
    const skippedCounts = { extra: 0, leased: 0 }
    for await (const batch of planSync({ current: latest, desired }, ranges, rules)) {
      for (const change of batch) {
        if (!isSkipped(change)) steps.add(copyChange(change))
        else if (change.skipReason === 'extra' || change.skipReason === 'leasedExtra')
          skippedCounts.extra++
        else skippedCounts.leased++
      }
    }
    rejectKubernetesObjects(steps.steps)
    const notes = [
      ...keyCountNote(skippedCounts.extra, [
        'was created later and is kept',
        'were created later and are kept',
      ]),
      ...keyCountNote(skippedCounts.leased, [
        'has a lease and is skipped',
        'have a lease and are skipped',
      ]),
    ]
    // If the key did not exist at `at`, the equivalent command is `del`. `rollback` would delete
    // the key only with `--prune`, which would also affect the keys below it.
    const deletesKey = key !== undefined && steps.steps.some(({ value }) => value === undefined)
    const childRanges = key === undefined ? [] : [prefixRange(argToBytes(`${key}/`))]
    const counts = await Promise.all(
      [latest, desired].map((source) => source.countKeys(childRanges)),
    )
    // `rollback KEY` also restores the keys below `KEY/`. If there are any, `--separator //`
    // excludes them, so that the command restores only the key itself.
    const separatorFlags = counts.flat().some(Boolean) ? ['--separator', '//'] : []
    const args = deletesKey
      ? commandArgs(['del'], [key])
      : commandArgs(['rollback'], [key ?? prefix], ['--from', revision, ...separatorFlags])
    const title = `Restore ${key ?? (prefix || 'all keys')} to revision ${revision}`
    return { title, steps: steps.steps, notes, command: this.#deps.formatCommand(args) }
  }

  async #prepareUndelete(intent: ChangeIntent & { what: 'undelete' }): Promise<PreparedPlan> {
    const collector = new StepCollector()
    const { leasedCount, warnings, commands } = await this.#deps.withLatest((source) =>
      collectUndeleteSteps(source, intent, (step) => collector.add(copyChange(step))),
    )
    const { steps } = collector
    rejectKubernetesObjects(steps)
    const [first, second] = steps
    const subject =
      first !== undefined && second === undefined
        ? bytesToArg(first.key)
        : formatCount(steps.length, 'deleted key')
    const leaseNote = keyCountNote(leasedCount, [
      'had a lease and is not restored',
      'had a lease and are not restored',
    ])
    const command = commands.map((args) => this.#deps.formatCommand(args)).join(' && ')
    return { title: `Restore ${subject}`, steps, notes: [...leaseNote, ...warnings], command }
  }

  async #prepareUndo(writeId: number): Promise<PreparedPlan> {
    const executedPlan = this.#writes.get(writeId)
    if (executedPlan === undefined)
      throw new ScreenError('this change is too old to be undone here')
    const latest = await (await this.#deps.openLatest()).get(
      executedPlan.steps.map(({ key }) => key),
    )
    const steps = executedPlan.steps.flatMap(({ key, before, value, lease }, index) => {
      const kv = latest[index]
      const isUnchangedSinceWrite =
        value === undefined ? kv === undefined : kv?.lease === lease && kv.value.equals(value)
      return isUnchangedSinceWrite ? [planStep(key, { current: kv, desired: before })] : []
    })
    const changedSinceCount = executedPlan.steps.length - steps.length
    const notes = keyCountNote(changedSinceCount, [
      'was changed again and is skipped',
      'were changed again and are skipped',
    ])
    const { title, command } = executedPlan
    const undoneId = changedSinceCount === 0 ? writeId : undefined
    return { title: `Undo: ${title}`, steps, notes, command, undoneId }
  }
}

/** Plans one key that the user has chosen, so it is changed whatever its lease. */
function planStep(
  key: Buffer,
  { current, desired }: { current: KeyValueView | undefined; desired: PlannedChange['before'] },
): PlannedChange {
  const difference = { key, before: current, after: desired }
  const step = planChange(difference, { prune: true, onlyNew: false, leases: 'keep' })
  assert(!isSkipped(step), 'these rules skip no key')
  return copyChange(step)
}

async function* asOneBatch(steps: readonly PlannedChange[]) {
  yield steps
}

function storeBounded<T>(entries: Map<number, T>, id: number, entry: T): void {
  entries.set(id, entry)
  const [oldest] = entries.keys()
  if (entries.size > maxRetained && oldest !== undefined) entries.delete(oldest)
}

/** Returns a note about `count` keys, in the singular or plural, or no note if `count` is 0. */
const keyCountNote = (count: number, forms: PluralForms): string[] =>
  count === 0 ? [] : [formatKeyCount(count, forms)]

/** Like `del`, a deletion in a UI removes the keys that the user chose, whatever their leases. */
const leasedDeletionsNote = (steps: readonly PlannedChange[]): string[] =>
  keyCountNote(steps.filter(({ before }) => before?.lease !== 0n).length, [
    'has a lease, so a running program may still use it',
    'have a lease, so running programs may still use them',
  ])

/**
 * Copies the buffers of a change, because those from a source are valid only until its next batch.
 */
const copyChange = ({ key, value, before, ...change }: PlannedChange): PlannedChange => ({
  ...change,
  key: Buffer.from(key),
  before: before && { value: Buffer.from(before.value), lease: before.lease },
  value: value && Buffer.from(value),
})

/** Collects the changes of a plan, and throws once they exceed the size limits. */
class StepCollector {
  readonly steps: PlannedChange[] = []
  #sizeBytes = 0

  add(step: PlannedChange): void {
    const { key, value, before } = step
    this.steps.push(step)
    this.#sizeBytes += key.length + (value?.length ?? 0) + (before?.value.length ?? 0)
    if (this.steps.length <= maxSteps && this.#sizeBytes <= maxPlanBytes) return
    throw new ScreenError(
      `this change exceeds the UI's limit of ${maxSteps} keys or 64 MB; use the command line`,
    )
  }
}

/**
 * Rejects changes to Kubernetes objects. The API server validates and converts what it stores, so
 * bypassing it can do damage.
 */
function rejectKubernetesObjects(steps: readonly PlannedChange[]): void {
  for (const { key, before, value } of steps) {
    for (const content of [before?.value, value]) {
      const kubectlHint = content && kubectlEditHint({ key, value: content })
      if (kubectlHint !== undefined) {
        throw new ScreenError(`${bytesToArg(key)} is a Kubernetes object: ${kubectlHint}`)
      }
    }
  }
}

function toPlanItem({ key, before, value }: PlannedChange, summarize: ChangeSummarizer): PlanItem {
  return {
    key: bytesToArg(key),
    mark: changeKindOf({ before, after: value }),
    summary: summarize({ key, before: before?.value, after: value }),
  }
}
