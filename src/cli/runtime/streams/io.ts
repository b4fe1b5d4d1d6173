// This module declares what one run of a command receives from `main`: the parts of the process,
// and the state of the output.

import type { LookupFunction } from 'node:net'
import type { connect } from '../../../connection/connect.js'
import type { Files } from '../../../platform/files/files.js'
import type { Random } from '../../../platform/random.js'
import type { OutputStream } from '../../../platform/streams/descriptor-output.js'
import type { InputStream } from '../../../platform/streams/standard-input.js'
import type { Clock } from '../../../platform/time/clock.js'
import type { Environment, ProgramName } from '../../command-line/arguments/program.js'
import type { GlobalOptions } from '../../command-line/flags/global-flags.js'
import type { Notice } from '../../output/notice.js'
import type { Paint, StyledText } from '../../output/text/colors.js'
import type { FastPathResult } from './fast-path-result.js'
import type { OutputWriter } from './output-writer.js'

/** The operating system facilities that are passed through to commands unchanged. */
export interface HostDeps {
  readonly env: Environment
  readonly clock: Clock
  readonly random: Random
  /** The file system, used for files such as snapshots and data directories. */
  readonly files: Files
  /** A replacement for the system's host name lookup. Only tests set it. */
  readonly lookup?: LookupFunction | undefined
  /**
   * Calls `callback` on each of `signals` (by default SIGINT and SIGTERM) instead of exiting, until
   * the returned function is called. This method is for commands that must release something before
   * they exit. It does not abort `CommandContext.signal`, so the connection stays usable.
   */
  onInterrupt(
    callback: (signal: NodeJS.Signals) => void,
    signals?: readonly NodeJS.Signals[],
  ): () => void
  /**
   * Sets a flag of V8. `defaultFlag` is the flag that undoes it, which the loader needs to keep
   * using its code caches. It is undefined unless the command has a Node process of its own.
   */
  readonly setV8Flag?: ((flags: { flag: string; defaultFlag: string }) => void) | undefined
}

/** The parts of the process that a command may use. Tests supply in-memory streams. */
export interface Io extends HostDeps {
  readonly stdin: InputStream
  /** Returns standard input as plain chunks, or undefined if that is no faster than `stdin`. */
  input?(): AsyncIterable<Uint8Array> | undefined
  readonly stdout: OutputStream
  readonly stderr: NodeJS.WritableStream & {
    readonly isTTY?: boolean
    readonly columns?: number
    readonly writableLength?: number
  }
  /** Whether standard output and standard error go to the same destination. */
  readonly isOneOutput?: boolean
  /** The name under which the CLI was invoked. The default is `tsctl`. */
  readonly program?: ProgramName
  /** Returns whether a person has probably typed the command. The default is true. */
  isTyped?(): Promise<boolean>
  /** Keeps the process alive while it is idle, until the returned function is called. */
  stayAwake(): () => void
  /**
   * Whether connections are left open at the end of the run, because the process is about to exit.
   * The kernel closes them faster than tsctl would, and the server sees no difference.
   */
  readonly leavesConnections?: boolean
  /**
   * The result of the command's request, if the fast path (a shortcut that runs simple commands
   * before the full CLI is loaded) has already sent it.
   */
  readonly fastPathResult?: FastPathResult | undefined
  /** A replacement for the DNS SRV lookup. Only tests set it. */
  resolveSrv?(name: string): Promise<readonly SrvRecord[]>
  /** A replacement for the function that opens connections. Only tests set it. */
  readonly connect?: typeof connect
}

/** The output state that `main` shares with the running command. */
export interface OutputState {
  /** Writes to standard output or to the pager. */
  writer: OutputWriter
  isPaged?: boolean
  /** A hook that runs before each write, so that a progress line can be removed first. */
  beforeWrite?: (stream: 'stdout' | 'stderr') => void
  /** Whether the command draws a full screen, on which no progress line may appear. */
  hasFullScreen?: boolean
  /** Starts to detect a pipe without a reader. It is set if the command `endsWithReader`. */
  observeReader?: (listener: (closeOutput: () => void) => void) => void
  /** Writes text to standard error, or holds it back while a pager is open. */
  writeStderr(text: string): void
  /** Writes text with styles to standard error. No paged command does that. */
  writeStyledStderr(spans: StyledText, paint: Paint): void
  /** Prints a notice on standard error, or holds it back while a pager is open. */
  notify(notice: Notice): void
  /** Whether --debug is on. It is set when the command first reads the global flags. */
  isDebug: boolean
  /** The value of --color. It is set at the same time as `isDebug`. */
  color?: GlobalOptions['color']
  /** Lines that explain why the command failed and what to do about it. */
  explanation?: string
  /** What the command has changed, to be reported if its result cannot be printed. */
  completedWrite?: string | undefined
  /** The error of a mistake under --strict. It replaces any other result of the command. */
  strictError?: Error
}

export interface SrvRecord {
  readonly name: string
  readonly port: number
  /** Records with a lower number are tried first. */
  readonly priority: number
}
