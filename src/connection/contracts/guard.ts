// This module declares the restrictions of a context and their error. `../guard.ts` enforces them.
import { OperatingError } from '../../platform/operating-error.js'
import { ExitCode } from '../../platform/process/exit-codes.js'
import type { KeyRange } from '../../protocol/etcd/key-range.js'

export interface GuardRules {
  /** The name of the context, for messages. */
  readonly context: string
  /**
   * The CLI command, without its flags, with which the user can change these rules. It is quoted in
   * hints.
   */
  readonly change: string
  readonly isReadOnly: boolean
  /** Where and why the rules may have been misread. Every write is then refused. */
  readonly damage?: string | undefined
  readonly protected: readonly ProtectedKeys[]
  /** Returns the command that lifts the protections of these prefixes. */
  formatUnprotectCommand(prefixes: readonly string[]): string
}

interface ProtectedKeys {
  /** The prefix as the user wrote it, such as `/registry/`. */
  readonly prefix: string
  readonly ranges: readonly KeyRange[]
}

/** Thrown when a request is blocked by the rules of the context, before it is sent. */
export class GuardError extends OperatingError {
  override readonly name = 'GuardError'
  readonly code = 'forbiddenByContext'
  readonly exitCode = ExitCode.conditionNotMet
  /** Describes how to lift the restriction. */
  declare readonly hint: string
  /** The name of the context that blocks the request. */
  readonly context: string
  /** The protected prefixes that block the request. It is empty for a read-only context. */
  readonly prefixes: readonly string[]

  constructor(message: string, details: Pick<GuardError, 'hint' | 'context' | 'prefixes'>) {
    super(message, { hint: details.hint })
    this.context = details.context
    this.prefixes = details.prefixes
  }
}

/** Decides whether the rules of the contexts that guard a cluster allow a write. */
export interface Guard {
  readonly protectedPrefixes: readonly string[]
  /**
   * Returns the error with which to reject a write, or undefined if the write is allowed. For a
   * deletion, pass the range that it would delete.
   *
   * For several writes that succeed or fail together, pass each result as `earlier` to the next
   * call. The last result then covers all of them, so its hint lifts every protection in the way.
   */
  refusal(deleted?: KeyRange, earlier?: GuardError): GuardError | undefined
  /** Like `refusal`, for a put that gives a lease to a key that exists without one. */
  leaseRefusal(key: Buffer, earlier?: GuardError): GuardError | undefined
}
