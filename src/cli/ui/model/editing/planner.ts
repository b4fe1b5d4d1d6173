// `Planner` makes the changes that a user requests in a UI. Each change first becomes a plan: a
// list of steps that each write or delete one key. The plan is checked against the user's
// permissions and the context's guards (configured write restrictions), previewed, and then
// executed exactly as previewed. It can be undone afterward. A key is written only if it has not
// changed since the plan was made, so concurrent changes are never overwritten unrecorded: if the
// user has chosen to overwrite them, the key is planned again with the value that it now has.

import assert from 'node:assert'
import type { GuardError } from '../../../../connection/contracts/guard.js'
import { childPrefix } from '../../../../data/keyspace/key-directory.js'
import { applyChanges, findDeniedKey } from '../../../../data/keyspace/plans/apply.js'
import { isSkipped, type PlannedChange, planChange } from '../../../../data/keyspace/plans/plan.js'
import { findGuardRefusal } from '../../../../data/keyspace/plans/plan-checks.js'
import type { Source } from '../../../../data/keyspace/sources/source.js'
import { errorMessage } from '../../../../platform/error-message.js'
import { formatCount, formatNumber } from '../../../../platform/plural.js'
import { type KeyRange, prefixRange } from '../../../../protocol/etcd/key-range.js'
import type { KeyValueView } from '../../../../protocol/etcd/key-value-view.js'
import { argToBytes, bytesToArg } from '../../../command-line/arguments/argument.js'
import { kubectlEditHint, type ValueDecoder } from '../../../output/text/decode.js'
import type { UndoRecorder } from '../../../runtime/plans/undo.js'
import type { Destination } from '../../../runtime/sources/destination.js'
import { commandArgs } from '../../../runtime/suggested/command-args.js'
import { type ChangeSummarizer, createChangeSummarizer } from '../history/change-summary.js'
import { changeKindOf } from '../keys/rows.js'
import { diffValues } from '../keys/value.js'
import type {
  ChangeIntent,
  Plan,
  PlanItem,
  PutIntent,
  RestoreIntent,
  WriteResult,
} from '../protocol.js'
import { ConflictError, ScreenError } from '../screen-error.js'
import { copyChange, keyCountNote, StepCollector } from './plan-steps.js'
import { planRestoreOfDeleted, planRestoreToMoment } from './restore-plans.js'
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
  readonly restore?: Plan['restore']
  /** Set if the plan is made again when its key has changed. */
  readonly overwrite?: PutIntent
  /** Set once an attempt to write the plan has failed. */
  readonly progress?: WriteProgress
}

/** What all attempts to write a plan have done so far. */
interface WriteProgress {
  readonly writeId: number
  /** The steps whose transactions the cluster has confirmed. */
  readonly writtenSteps: Set<PlannedChange>
  /** The steps whose responses were lost, so that they may have been written. */
  readonly unconfirmedSteps: Set<PlannedChange>
  /** The last revision that was written, or 0. */
  revision: number
  /** The command that undoes each attempt, newest first. */
  readonly undoCommands: string[]
}

/**
 * The maximum number of previewed plans that are kept for `write`. The same limit applies to the
 * executed plans that are kept for undo.
 */
const maxRetained = 20

const maxPreviewItems = 500

/** The maximum number of times that an overwrite is planned again, each after a conflict. */
const maxReplans = 20

const overwriteNote =
  'This overwrites the value that the key has when it is written, and keeps its lease, if any.'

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
    const { title, steps, notes, command, restore } = prepared
    const id = ++this.#lastId
    storeBounded(this.#plans, id, prepared)
    const rejection = await this.#findRejection(steps)
    const { decoder } = this.#deps
    const summarize = await createChangeSummarizer(decoder)
    const [firstStep, ...others] = steps
    const isSingleKey = firstStep !== undefined && others.length === 0
    const deleted = countDeletions(steps)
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
      isOverwrite: prepared.overwrite !== undefined,
      restore,
    }
  }

  /**
   * Executes the plan with the given ID. Keys that have changed since it was made, or that the user
   * may not write, are skipped and reported. After a failure, such as an outage, the plan is kept,
   * and the next call writes the rest as a part of the same change.
   */
  async write(id: number): Promise<WriteResult> {
    let prepared = this.#plans.get(id)
    if (prepared === undefined)
      throw new ScreenError('this preview has expired: preview the change again')
    this.#plans.delete(id)
    const progress = prepared.progress ?? {
      writeId: ++this.#lastId,
      writtenSteps: new Set(),
      unconfirmedSteps: new Set(),
      revision: 0,
      undoCommands: [],
    }
    let skippedKeys: WriteResult['skippedKeys']
    try {
      skippedKeys = await this.#writeRemainingSteps(prepared, progress)
      for (let count = 0; count < maxReplans && prepared.overwrite; count++) {
        if (skippedKeys[0]?.reason !== 'changed') break
        prepared = await this.#preparePut(prepared.overwrite)
        skippedKeys = await this.#writeRemainingSteps(prepared, progress)
      }
    } catch (error) {
      storeBounded(this.#plans, id, { ...prepared, progress })
      const { writtenSteps, unconfirmedSteps } = progress
      const steps = prepared.steps.filter((it) => writtenSteps.has(it) || unconfirmedSteps.has(it))
      this.#recordWrite({ ...prepared, steps }, progress, [])
      if (writtenSteps.size === 0) throw error
      const total = formatCount(prepared.steps.length, 'key')
      const done = `${formatNumber(writtenSteps.size)} of ${total}`
      const message = `the change stopped after at least ${done}; repeat it to finish`
      throw new ScreenError(`${message}: ${errorMessage(error)}`, { cause: error })
    }
    const skippedKeySet = new Set(skippedKeys.map(({ key }) => key))
    const steps = prepared.steps.filter(({ key }) => !skippedKeySet.has(bytesToArg(key)))
    return this.#recordWrite({ ...prepared, steps }, progress, skippedKeys)
  }

  /** Writes the steps that `progress` lacks and adds them to it. Returns the skipped keys. */
  async #writeRemainingSteps(
    { title, steps, undoneId }: PreparedPlan,
    progress: WriteProgress,
  ): Promise<WriteResult['skippedKeys']> {
    const { connection, call } = this.#deps.destination
    const { writeId, writtenSteps, undoCommands } = progress
    const undo = this.#deps.createUndoRecorder((command) => {
      undoCommands.unshift(command)
      this.#deps.onUndoableWrite({
        id: writeId,
        title,
        command: undoCommands.join(' && '),
        undoneId: writtenSteps.size === steps.length ? undoneId : undefined,
      })
    })
    const endedLeaseKeys: Buffer[] = []
    const remainingSteps = asOneBatch(steps.filter((step) => !writtenSteps.has(step)))
    const { conflictingKeys, deniedKeys } = await applyChanges(connection, remainingSteps, {
      call,
      leaseFor: async (lease) => String(lease),
      onProgress: () => undefined,
      onUnconfirmed(batch) {
        for (const step of batch) progress.unconfirmedSteps.add(step)
        undo.addUnconfirmed(batch)
      },
      onLeaseEnded: (key) => endedLeaseKeys.push(key),
      async onWritten(batch, commit) {
        progress.revision = Math.max(progress.revision, commit.revision)
        for (const step of batch) writtenSteps.add(step)
        await undo.add(batch, commit)
      },
    }).finally(() => undo.finish())
    return [
      ...conflictingKeys.map((key) => ({ key: bytesToArg(key), reason: 'changed' as const })),
      ...endedLeaseKeys.map((key) => ({ key: bytesToArg(key), reason: 'leaseEnded' as const })),
      ...deniedKeys.map((key) => ({ key: bytesToArg(key), reason: 'denied' as const })),
    ]
  }

  /** Keeps the steps that were executed, so that they can be undone. */
  #recordWrite(
    executed: PreparedPlan,
    { writeId: id, revision, undoCommands, writtenSteps }: WriteProgress,
    skippedKeys: WriteResult['skippedKeys'],
  ): WriteResult {
    const { title, steps } = executed
    const deletedCount = countDeletions(steps)
    const writtenCount = steps.length - deletedCount
    const result = { id, title, writtenCount, deletedCount, revision, skippedKeys }
    const notes = keyCountNote(steps.filter((step) => !writtenSteps.has(step)).length, [
      'has no confirmed write, so the equivalent command omits it',
      'have no confirmed write, so the equivalent command omits them',
    ])
    const command = undoCommands.join(' && ')
    if (steps.length > 0) storeBounded(this.#writes, id, { ...executed, notes, command, result })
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
    switch (intent.what) {
      case 'put':
        return this.#preparePut(intent)
      case 'delete': {
        const { key } = intent
        const range = { key: argToBytes(key), range_end: Buffer.alloc(0) }
        const plan = await this.#prepareDeletion(range, commandArgs(['del'], [key]))
        if (plan.steps.length === 0) throw new ScreenError('this key has already been deleted')
        return { ...plan, title: `Delete ${key}` }
      }
      case 'deleteLevel': {
        const { prefix } = intent
        // Delete only the keys inside the directory, never a sibling whose name starts with the
        // same characters.
        const below = childPrefix({ prefix: argToBytes(prefix), separator })
        const args = commandArgs(['del'], [bytesToArg(below)], ['--prefix'])
        const plan = await this.#prepareDeletion(prefixRange(below), args)
        return { ...plan, title: `Delete everything below ${prefix}` }
      }
      case 'restore':
      case 'undelete':
        return this.#prepareRestore(intent)
      case 'undo':
        return this.#prepareUndo(intent.write)
    }
  }

  async #preparePut(intent: PutIntent): Promise<PreparedPlan> {
    const { key: name, value, revision } = intent
    const key = argToBytes(name)
    const [kv] = await (await this.#deps.openLatest()).get([key])
    if (kv === undefined && revision !== 0)
      throw new ScreenError('another client has deleted this key since it was loaded')
    if (kv !== undefined && revision === 0) throw new ScreenError('this key already exists')
    if (kv !== undefined && revision !== 'any' && kv.modRevision !== revision)
      throw new ConflictError('another client has changed this key since it was loaded')
    const lease = kv?.lease ?? 0n
    const step = planStep(key, { current: kv, desired: { value: argToBytes(value), lease } })
    rejectKubernetesObjects([step])
    const title = revision === 0 ? `New key ${name}` : `Change ${name}`
    const args = commandArgs(['put', ...(lease === 0n ? [] : ['--ignore-lease'])], [name, value])
    const plan = { title, steps: [step], notes: [], command: this.#deps.formatCommand(args) }
    return revision === 'any' ? { ...plan, notes: [overwriteNote], overwrite: intent } : plan
  }

  async #prepareDeletion(range: KeyRange, args: readonly string[]) {
    const collector = new StepCollector()
    const latest = await this.#deps.openLatest()
    for await (const kvs of latest.keyValues(range, { detail: 'values' }))
      for (const kv of kvs) collector.add(planStep(kv.key, { current: kv, desired: undefined }))
    const { steps } = collector
    rejectKubernetesObjects(steps)
    return { steps, notes: leasedDeletionsNote(steps), command: this.#deps.formatCommand(args) }
  }

  async #prepareRestore(intent: RestoreIntent): Promise<PreparedPlan> {
    const { destination, openLatest, openAt, withLatest, formatCommand } = this.#deps
    const { commands, options, ...plan } =
      intent.what === 'undelete'
        ? await withLatest((source) => planRestoreOfDeleted(intent, source, destination))
        : await planRestoreToMoment(
            intent,
            { current: await openLatest(), desired: await openAt(intent.at) },
            destination,
          )
    rejectKubernetesObjects(plan.steps)
    const command = commands.map((args) => formatCommand(args)).join(' && ')
    return { ...plan, command, restore: { intent, options } }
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
    ]).concat(executedPlan.notes)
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

const countDeletions = (steps: readonly PlannedChange[]): number =>
  steps.filter(({ value }) => value === undefined).length

async function* asOneBatch(steps: readonly PlannedChange[]) {
  yield steps
}

function storeBounded<T>(entries: Map<number, T>, id: number, entry: T): void {
  entries.set(id, entry)
  const [oldest] = entries.keys()
  if (entries.size > maxRetained && oldest !== undefined) entries.delete(oldest)
}

/** Like `del`, a deletion in a UI removes the keys that the user chose, whatever their leases. */
const leasedDeletionsNote = (steps: readonly PlannedChange[]): string[] =>
  keyCountNote(steps.filter(({ before }) => before?.lease !== 0n).length, [
    'has a lease, so a running program may still use it',
    'have a lease, so running programs may still use them',
  ])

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
