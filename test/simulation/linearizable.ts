// This module checks whether the operations on one key are linearizable: whether some order
// explains all responses and never puts an operation before one that finished before it started.
// The model is a register that may be absent.
//
// The search is the algorithm of Wing and Gong with Lowe's memoization. An operation without a
// response may take effect at any later time, or last of all, which is equivalent to never.

/**
 * A client's request. Every value is written only once, so a response identifies the write that it
 * observed.
 */
export type Call =
  | { kind: 'put'; value: string }
  | { kind: 'get' }
  | { kind: 'delete' }
  /** Puts `value` if the current value is `expected`. */
  | { kind: 'swap'; expected: string | undefined; value: string }

/** The result of a call. `before` is the value that the key had before it. */
export interface CallResult {
  before: string | undefined
  /** Whether a swap took effect. */
  swapped?: boolean
}

export interface Operation {
  readonly call: Call
  /** The position of the call in the sequence of all calls and responses. */
  readonly called: number
  /**
   * The position of the response. It is undefined if there was none, in which case the call may or
   * may not have taken effect.
   */
  answered?: number
  answer?: CallResult
}

export type Verdict = 'linearizable' | 'not linearizable' | 'undecided'

/** The number of steps after which the search gives up. */
const maxSteps = 500_000

export function checkRegister(all: readonly Operation[]): Verdict {
  const seen = new Set(all.flatMap(({ call, answer }) => [answer?.before, expectedBy(call)]))
  const operations = all
    .filter(({ call, answer }) => answer !== undefined || mayHaveBeenSeen(call, seen))
    .sort((a, b) => a.called - b.called)
  return new LinearizationSearch(operations).run()
}

/**
 * Decides whether an operation without a response matters. A read does not. A value that was never
 * observed was written last or overwritten by another operation without a response, and both cases
 * are equivalent to never writing it.
 */
function mayHaveBeenSeen(call: Call, seen: ReadonlySet<string | undefined>): boolean {
  if (call.kind === 'get') return false
  return call.kind === 'delete' || seen.has(call.value)
}

const expectedBy = (call: Call): string | undefined =>
  call.kind === 'swap' ? call.expected : undefined

class LinearizationSearch {
  readonly #operations: readonly Operation[]
  readonly #isDone: boolean[]
  readonly #tried = new Set<string>()
  /** The number of completed operations that have not been ordered yet. */
  #unorderedCount: number
  #steps = 0

  constructor(operations: readonly Operation[]) {
    this.#operations = operations
    this.#isDone = operations.map(() => false)
    this.#unorderedCount = operations.filter(({ answer }) => answer !== undefined).length
  }

  run(): Verdict {
    const path: { at: number; before: string | undefined; next: number }[] = []
    let state: string | undefined
    let from = 0
    while (this.#unorderedCount > 0) {
      if (++this.#steps > maxSteps) return 'undecided'
      const at = this.#nextCandidate(from, state)
      if (at !== undefined) {
        path.push({ at, before: state, next: at + 1 })
        this.#set(at, true)
        state = applyCall(this.#operationAt(at).call, state)
        from = 0
        if (this.#isNew(state)) continue
      }
      const last = path.pop()
      if (last === undefined) return 'not linearizable'
      this.#set(last.at, false)
      state = last.before
      from = last.next
    }
    return 'linearizable'
  }

  /**
   * Finds the next operation that can be ordered now, meaning that no unordered operation finished
   * before it started.
   */
  #nextCandidate(from: number, state: string | undefined): number | undefined {
    let endsFirst = Number.POSITIVE_INFINITY
    for (const [at, operation] of this.#operations.entries()) {
      if (this.#isDone[at]) continue
      if (operation.called > endsFirst) return undefined
      if (at >= from && explains(operation, state)) return at
      endsFirst = Math.min(endsFirst, operation.answered ?? Number.POSITIVE_INFINITY)
    }
    return undefined
  }

  #isNew(state: string | undefined): boolean {
    let first = this.#isDone.indexOf(false)
    if (first < 0) first = this.#isDone.length
    const done = this.#isDone.slice(first).map((is) => (is ? '1' : '0'))
    const name = `${first} ${done.join('').replace(/0+$/, '')} ${state}`
    if (this.#tried.has(name)) return false
    this.#tried.add(name)
    return true
  }

  #set(at: number, isDone: boolean): void {
    this.#isDone[at] = isDone
    if (this.#operationAt(at).answer !== undefined) this.#unorderedCount += isDone ? -1 : 1
  }

  #operationAt(at: number): Operation {
    const operation = this.#operations[at]
    if (operation === undefined) throw new Error(`no operation ${at}`)
    return operation
  }
}

function explains({ call, answer }: Operation, state: string | undefined): boolean {
  if (answer === undefined) return true
  if (call.kind === 'swap') {
    if (answer.swapped !== (state === call.expected)) return false
    return answer.swapped || answer.before === state
  }
  return answer.before === state
}

function applyCall(call: Call, state: string | undefined): string | undefined {
  if (call.kind === 'put') return call.value
  if (call.kind === 'delete') return undefined
  if (call.kind === 'swap') return state === call.expected ? call.value : state
  return state
}
