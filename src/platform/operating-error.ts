// This module defines the base class of operating errors: the failures that a correct program can
// meet, such as bad input, a damaged file or an unreachable cluster. A bug is an assertion instead,
// or an Error whose message begins with "internal error", because node:assert is slow to load.

/** A cluster as the user named it. */
export type ClusterName = { readonly context: string } | { readonly endpoints: readonly string[] }

export interface OperatingErrorOptions extends ErrorOptions {
  hint?: string | undefined
}

export abstract class OperatingError extends Error {
  /** Identifies the kind of failure. Unlike the message, it never changes. */
  abstract readonly code: string | number
  /** What the user can do about the failure, if the message does not say so. */
  declare readonly hint: string | undefined
  /** The field is private so that printing an error never prints the credentials of a cluster. */
  #cluster: ClusterName | undefined

  constructor(message?: string, options?: OperatingErrorOptions) {
    super(message, options)
    if (options?.hint !== undefined) this.hint = options.hint
  }

  /**
   * The cluster that this error or one of its causes came from, if a command uses a second cluster
   * besides its own.
   */
  get cluster(): ClusterName | undefined {
    return this.#cluster ?? clusterOf(this.cause)
  }

  set cluster(cluster: ClusterName | undefined) {
    this.#cluster = cluster
  }
}

/** An operating error that callers report, but do not need to tell from others. */
export class GeneralError extends OperatingError {
  readonly code = 'general'
}

/** Bytes or text that do not have the expected format. */
export class InvalidDataError extends OperatingError {
  readonly code = 'invalidData'
}

/** Also accepts the RangeError of a `Buffer` that a decoder has read past its end. */
export const isInvalidData = (error: unknown): error is Error =>
  error instanceof InvalidDataError || error instanceof RangeError

/** Returns `error`, its cause, the cause of that, and so on. */
export function causeChain(error: unknown): Error[] {
  if (!(error instanceof Error)) return []
  return [error, ...causeChain(error instanceof AggregateError ? error.errors[0] : error.cause)]
}

/** Returns `OperatingError.cluster`, also if other errors wrap that error. */
export const clusterOf = (error: unknown): ClusterName | undefined =>
  causeChain(error).find((each) => each instanceof OperatingError)?.cluster

/** Returns whether `error` is an operating error or a system error with one of `codes`. */
export const hasErrorCode = (error: unknown, ...codes: readonly (string | number)[]): boolean =>
  error instanceof Error && 'code' in error && codes.some((code) => code === error.code)
