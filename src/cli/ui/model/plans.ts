// plans.ts: changes that somebody wants to make from a screen. Each is a plan: it is shown,
// checked, carried out as it was shown, and can be undone. A key is written only if it is still
// what the plan found; what others have changed meanwhile stays.

import type { Connection } from '../../../connection/connect.js'
import { type KeyRange, prefixRange } from '../../../connection/key-range.js'
import { applyChanges, firstDenied } from '../../../data/keyspace/apply.js'
import { type Level, rangesOf } from '../../../data/keyspace/level.js'
import { changesTowards, type PlannedChange } from '../../../data/keyspace/plan.js'
import type { Source } from '../../../data/keyspace/source.js'
import { argument, bytes } from '../../framework/argument.js'
import { revisionRanges, type Undo } from '../../framework/undo.js'
import { kubectlLine } from '../../output/decode.js'
import type { Intent, Plan, PlanItem, Written } from './protocol.js'
import { sourceAt, typed } from './same-command.js'
import { ScreenError } from './screen-error.js'
import { linesBetween } from './value.js'
import { newWords, type Words } from './words.js'

interface PlanParts {
  connect(): Promise<Connection>
  /** The newest state, read anew. */
  now(): Promise<Source>
  past(at: string): Promise<Source>
  /** Keeps old values, so that an undo outlives the next compaction. */
  newUndo(): Undo
  command(words: readonly string[]): string
  /** Of each call. */
  deadlineMs: number
}

interface Prepared {
  readonly title: string
  readonly steps: readonly PlannedChange[]
  readonly notes: readonly string[]
  /** What does the same; of something written, what undoes it. */
  readonly command: string
}

/** Plans and writes that are kept, for `write` and `undo`. */
const keptMax = 20

/** What a plan may hold. For more there is the command. */
const stepsMax = 20_000
const stepBytesMax = 64 * 1024 * 1024

const shownMax = 500

const separator = Buffer.from('/')

export class Plans {
  readonly #parts: PlanParts
  readonly #plans = new Map<number, Prepared>()
  readonly #writes = new Map<number, Prepared & { written: Written }>()
  #lastId = 0

  constructor(parts: PlanParts) {
    this.#parts = parts
  }

  async plan(intent: Intent): Promise<Plan> {
    const prepared = await this.#prepared(intent)
    const { title, steps, notes, command } = prepared
    const id = ++this.#lastId
    keep(this.#plans, id, prepared)
    const refusal = await this.#refusalOf(steps)
    const words = await newWords()
    const [one, ...others] = steps
    const isOne = one !== undefined && others.length === 0
    const deleted = steps.filter(({ value }) => value === undefined).length
    return {
      id,
      title,
      items: steps.slice(0, shownMax).map((step) => itemOf(step, words)),
      lines: isOne ? await linesBetween(one.key, one.before?.value, one.value) : [],
      written: steps.length - deleted,
      deleted,
      notes: [...notes],
      refusal,
      command,
    }
  }

  async write(id: number): Promise<Written> {
    const prepared = this.#plans.get(id)
    if (prepared === undefined) throw new ScreenError('this preview is too old: make a new one')
    this.#plans.delete(id)
    const connection = await this.#parts.connect()
    const call = { deadlineMs: this.#parts.deadlineMs }
    async function* changes(): AsyncGenerator<readonly PlannedChange[]> {
      yield prepared?.steps ?? []
    }
    const undo = this.#parts.newUndo()
    const revisions = new Set<number>()
    const { written, deleted, conflicts, denied } = await applyChanges(connection, changes(), {
      call,
      leaseFor: async (lease) => String(lease),
      onDone: () => undefined,
      async onWritten(some, where) {
        revisions.add(where.revision)
        await undo.add(
          some.map((one) => ({ ...one, isDeleted: one.value === undefined })),
          where,
        )
      },
    }).finally(() => undo.tell())
    const left = [
      ...conflicts.map((key) => ({ key: argument(key), why: 'changed' as const })),
      ...denied.map((key) => ({ key: argument(key), why: 'denied' as const })),
    ]
    const stayed = new Set(left.map(({ key }) => key))
    const steps = prepared.steps.filter(({ key }) => !stayed.has(argument(key)))
    const command = this.#parts.command(['rollback', '--changes', revisionRanges([...revisions])])
    const done = ++this.#lastId
    const revision = Math.max(0, ...revisions)
    const told = { id: done, title: prepared.title, written, deleted, revision, left }
    keep(this.#writes, done, { ...prepared, steps, command, written: told })
    return told
  }

  /** What can be undone, the newest first. */
  written(): Written[] {
    return [...this.#writes.values()].map(({ written }) => written).reverse()
  }

  async #refusalOf(steps: readonly PlannedChange[]): Promise<string | undefined> {
    const connection = await this.#parts.connect()
    for (const { key, value } of steps) {
      const deleted = value === undefined ? { key, range_end: Buffer.alloc(0) } : undefined
      const refusal = connection.guard?.refusal(deleted)
      if (refusal !== undefined) return `${refusal.message}; ${refusal.hint}`
    }
    async function* changes(): AsyncGenerator<readonly PlannedChange[]> {
      yield steps
    }
    const call = { deadlineMs: this.#parts.deadlineMs }
    const denied = await firstDenied(connection, changes(), call)
    return denied && `this user may not write ${argument(denied)}`
  }

  async #prepared(intent: Intent): Promise<Prepared> {
    const { command } = this.#parts
    switch (intent.what) {
      case 'put':
        return this.#put(intent)
      case 'delete': {
        const steps = await this.#deletions({ key: bytes(intent.key), range_end: Buffer.alloc(0) })
        if (steps.length === 0) throw new ScreenError('this key is gone already')
        const title = `Delete ${intent.key}`
        return { title, steps, notes: [], command: command(typed(['del'], [intent.key])) }
      }
      case 'deleteLevel': {
        const { prefix } = intent
        // Only what stands below, never a name that begins alike.
        const [range] = rangesOf({ prefix: bytes(prefix), separator }).slice(-1)
        const steps = range === undefined ? [] : await this.#deletions(range)
        const title = `Delete everything below ${prefix}`
        return { title, steps, notes: [], command: command(typed(['del'], [prefix], ['--prefix'])) }
      }
      case 'putBack':
        return this.#putBack(intent)
      case 'undo':
        return this.#undo(intent.write)
    }
  }

  async #put({ key: name, value, revision }: Intent & { what: 'put' }): Promise<Prepared> {
    const key = bytes(name)
    const [pair] = await (await this.#parts.now()).get([key])
    if ((pair?.modRevision ?? 0) !== revision) {
      throw new ScreenError(
        revision === 0 ? 'this key exists already' : 'somebody else has changed this key meanwhile',
      )
    }
    const lease = pair?.lease ?? 0n
    const step = { key, expected: revision, value: bytes(value), lease, before: contentOf(pair) }
    refuseKubernetes([step])
    const title = revision === 0 ? `New key ${name}` : `Change ${name}`
    const words = typed(['put', ...(lease === 0n ? [] : ['--ignore-lease'])], [name, value])
    return { title, steps: [step], notes: [], command: this.#parts.command(words) }
  }

  async #deletions(range: KeyRange): Promise<PlannedChange[]> {
    const steps = new Steps()
    for await (const pairs of (await this.#parts.now()).pairs(range, { detail: 'values' })) {
      for (const pair of pairs) {
        const { modRevision: expected } = pair
        const before = contentOf(pair)
        steps.add({ key: Buffer.from(pair.key), before, expected, value: undefined, lease: 0n })
      }
    }
    refuseKubernetes(steps.all)
    return steps.all
  }

  async #putBack({ key, prefix, at }: Intent & { what: 'putBack' }): Promise<Prepared> {
    const [now, wanted] = [await this.#parts.now(), await this.#parts.past(at)]
    const level: Level = { prefix: bytes(key ?? prefix), separator }
    const ranges =
      key === undefined
        ? rangesOf(level).slice(-1)
        : [{ key: level.prefix, range_end: Buffer.alloc(0) }]
    const rules = { prune: key !== undefined, onlyNew: false, leases: 'skip' } as const
    const steps = new Steps()
    const omitted = { extra: 0, leased: 0 }
    for await (const found of changesTowards({ now, wanted }, ranges, rules)) {
      for (const one of found) {
        if (typeof one !== 'string') steps.add(copyOf(one))
        else if (one === 'extra' || one === 'leased') omitted[one]++
      }
    }
    refuseKubernetes(steps.all)
    const notes = [
      ...noteOn(omitted.extra, ['is newer and stays', 'are newer and stay']),
      ...noteOn(omitted.leased, ['has a lease and stays', 'have a lease and stay']),
    ]
    // Without --prune, which looks below the key, too, a rollback leaves what is newer.
    const isGone = key !== undefined && steps.all.some(({ value }) => value === undefined)
    const below = key === undefined ? [] : [prefixRange(bytes(`${key}/`))]
    const counts = await Promise.all([now, wanted].map((source) => source.counts(below)))
    // It takes what is below a name along: below another separator there is nothing.
    const alone = counts.flat().some(Boolean) ? ['--separator', '//'] : []
    const words = isGone
      ? typed(['del'], [key])
      : typed(['rollback'], [key ?? prefix], ['--from', sourceAt(at), ...alone])
    const title = `Put ${key ?? (prefix || 'all keys')} back as at ${at}`
    return { title, steps: steps.all, notes, command: this.#parts.command(words) }
  }

  async #undo(write: number): Promise<Prepared> {
    const done = this.#writes.get(write)
    if (done === undefined) throw new ScreenError('this change is too old to be undone here')
    const now = await (await this.#parts.now()).get(done.steps.map(({ key }) => key))
    let newer = 0
    const steps = done.steps.flatMap((step, at): PlannedChange[] => {
      const pair = now[at]
      const isAsLeft =
        step.value === undefined ? pair === undefined : pair?.value.equals(step.value) === true
      if (!isAsLeft) {
        newer++
        return []
      }
      const { value, lease = 0n } = step.before ?? {}
      const expected = pair?.modRevision ?? 0
      return [{ key: step.key, before: contentOf(pair), expected, value, lease }]
    })
    const notes = noteOn(newer, ['was changed since and stays', 'were changed since and stay'])
    return { title: `Undo: ${done.title}`, steps, notes, command: done.command }
  }
}

function keep<T>(kept: Map<number, T>, id: number, one: T): void {
  kept.set(id, one)
  const [oldest] = kept.keys()
  if (kept.size > keptMax && oldest !== undefined) kept.delete(oldest)
}

/** What is left as it is, said of one key or of several. */
function noteOn(count: number, [one, many]: readonly [string, string]): string[] {
  if (count === 0) return []
  return [count === 1 ? `1 key ${one}` : `${count} keys ${many}`]
}

/** What a source gives lives only until the next batch. */
const copyOf = ({ key, value, before, ...change }: PlannedChange): PlannedChange => ({
  ...change,
  key: Buffer.from(key),
  before: contentOf(before),
  value: value && Buffer.from(value),
})

const contentOf = (pair: PlannedChange['before']): PlannedChange['before'] =>
  pair && { value: Buffer.from(pair.value), lease: pair.lease }

class Steps {
  readonly all: PlannedChange[] = []
  #bytes = 0

  add(step: PlannedChange): void {
    const { key, value, before } = step
    this.all.push(step)
    this.#bytes += key.length + (value?.length ?? 0) + (before?.value.length ?? 0)
    if (this.all.length <= stepsMax && this.#bytes <= stepBytesMax) return
    throw new ScreenError(`more than ${stepsMax} keys, or too large for a screen: use the command`)
  }
}

/** The API server checks and converts what it stores; a change behind its back does harm. */
function refuseKubernetes(steps: readonly PlannedChange[]): void {
  for (const { key, before, value } of steps) {
    for (const one of [before?.value, value]) {
      const line = one && kubectlLine({ key, value: one })
      if (line !== undefined) {
        throw new ScreenError(`${argument(key)} is an object of Kubernetes: ${line}`)
      }
    }
  }
}

function itemOf({ key, before, value }: PlannedChange, words: Words): PlanItem {
  const mark = before === undefined ? 'added' : value === undefined ? 'deleted' : 'changed'
  return { key: argument(key), mark, words: words({ key, before: before?.value, after: value }) }
}
