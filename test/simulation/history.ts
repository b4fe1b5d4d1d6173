// `History` records each client operation, its order and its response. Two guarantees are checked
// as responses arrive: revisions do not decrease in real time, and no two writes have the same
// revision. Linearizability is checked at the end.
import assert from 'node:assert/strict'
import { type Call, type CallResult, checkRegister, type Operation } from './linearizable.js'

/** A write that was acknowledged to a client. */
export interface AcknowledgedWrite {
  key: string
  /** Undefined if the write deleted the key. */
  value: string | undefined
  revision: number
}

interface RecordedOperation extends Operation {
  readonly key: string
  /**
   * The newest revision acknowledged before this call started. Its response must have at least this
   * revision.
   */
  readonly floor: number
}

export class History {
  readonly acknowledged: AcknowledgedWrite[] = []
  readonly counts = { answered: 0, unanswered: 0, undecided: 0 }
  /** The highest revision in any response so far. */
  newest = 0
  readonly #byKey = new Map<string, RecordedOperation[]>()
  readonly #writers = new Map<number, string>()
  #order = 0

  begin(key: string, call: Call): RecordedOperation {
    const operation = { key, call, called: this.#order++, floor: this.newest }
    this.#byKey.set(key, [...(this.#byKey.get(key) ?? []), operation])
    this.counts.unanswered++
    return operation
  }

  end(operation: RecordedOperation, answer: CallResult, revision: number): void {
    const { key, call, floor } = operation
    operation.answered = this.#order++
    operation.answer = answer
    this.counts.unanswered--
    this.counts.answered++
    this.observeRevision(revision, { floor, what: `${call.kind} ${key}` })
    if (!isWrite(call, answer)) return
    const text = `${call.kind} ${key} ${'value' in call ? call.value : ''}`
    const other = this.#writers.get(revision)
    assert(other === undefined, `${text} and ${other} both have revision ${revision}`)
    this.#writers.set(revision, text)
    const value = 'value' in call ? call.value : undefined
    this.acknowledged.push({ key, value, revision })
  }

  /**
   * Must be called for every response, even from clients that record no operations. `floor` is the
   * value of `newest` before the call.
   */
  observeRevision(revision: number, { floor, what }: { floor: number; what: string }): void {
    const description = `${what} was answered at revision ${revision}`
    assert(revision >= floor, `${description} after an answer at ${floor}`)
    this.newest = Math.max(this.newest, revision)
  }

  check(): void {
    for (const [key, operations] of this.#byKey) {
      const verdict = checkRegister(operations)
      if (verdict === 'undecided') this.counts.undecided++
      assert(
        verdict !== 'not linearizable',
        `${key} is not linearizable:\n${formatOperations(operations)}`,
      )
    }
  }
}

export function isWrite(call: Call, { before, swapped }: CallResult): boolean {
  if (call.kind === 'delete') return before !== undefined
  return call.kind === 'put' || swapped === true
}

function formatOperations(operations: readonly RecordedOperation[]): string {
  return operations
    .map(({ call, called, answered, answer }) => {
      const callText = Object.values(call).join(' ')
      const resultText =
        answer === undefined ? '?' : `${answer.before ?? '-'} ${answer.swapped ?? ''}`
      return `  ${called}..${answered ?? ''} ${callText} → ${resultText}`
    })
    .join('\n')
}
