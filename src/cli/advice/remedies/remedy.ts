// This module defines a remedy for one of etcd's errors, and the facts from which it is derived.

import type { FailedCall } from '../../../connection/errors.js'
import type { CommandContext } from '../../command.js'
import type { Notice } from '../../output/notice.js'
import type { commandArgs } from '../../runtime/suggested/command-args.js'

/** One sentence, which may introduce a command. */
export type Remedy = Pick<Notice, 'text' | 'command'>

/** The command that has failed, as it was typed. */
export interface FailedCommand {
  /** Such as `member add`. */
  readonly name: string
  readonly args: readonly string[]
  /** The values of the flags that were set explicitly, by `Flag.key`. */
  readonly values: Readonly<Record<string, unknown>>
}

export interface Failure {
  readonly error: Error
  readonly command: FailedCommand
  /** The context of the cluster that has sent the error. */
  readonly ctx: CommandContext
  /** The rejected call. It is undefined if no server has sent the error, as for a snapshot file. */
  readonly call: (Pick<FailedCall, 'request'> & { readonly method: string }) | undefined
  /** The options of each request that a remedy sends. */
  readonly callOptions: { readonly deadlineMs: number }
  /** Formats a tsctl command line for that cluster. */
  format(...args: Parameters<typeof commandArgs>): string
}

/** Returns a remedy that fits this failure, or undefined if the general one has to do. */
export type Refinement = (failure: Failure) => Remedy | undefined | Promise<Remedy | undefined>
