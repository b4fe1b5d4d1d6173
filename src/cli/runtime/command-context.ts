// This module declares what a running command gets. `run()` reaches connections, streams and the
// clock only through a `CommandContext`, so tests can supply their own.

import type { ConnectDeps, Connection, ConnectOptions } from '../../connection/connect.js'
import type { Bucket } from '../../data/s3/bucket.js'
import type { ClusterName } from '../../platform/operating-error.js'
import type { ProgramName } from '../command-line/arguments/program.js'
import type { GlobalOptions, Settings } from '../command-line/flags/global-flags.js'
import type { Audience } from '../output/audience.js'
import type { Notice } from '../output/notice.js'
import type { Outcome } from './outcome.js'
import type { HostDeps } from './streams/io.js'
import type { CommandOutput } from './streams/printer.js'
import type { CommandInput } from './streams/standard-input.js'

export type ConnectOverrides = Partial<ConnectOptions> & Pick<ConnectDeps, 'logsInLazily'>

/** Everything that a running command may use: connections, output, input, signals and settings. */
export interface CommandContext extends HostDeps {
  /**
   * Returns the shared connection that the global flags describe, opening it on first use. With
   * `overrides`, opens a separate connection. All connections are closed when the command ends.
   */
  connect(overrides?: ConnectOverrides): Promise<Connection>
  /**
   * Returns a shared connection to another cluster, which may have its own credentials. With
   * `overrides`, opens a separate connection.
   */
  connectTo(cluster: SecondCluster, overrides?: ConnectOverrides): Promise<Connection>
  /**
   * If the shared connection has failed to open, lets the next call try again, and read the
   * password again if it was rejected. Until then the failure is kept, so advice costs no login.
   */
  forgetFailedLogin(cluster?: SecondCluster): void
  /**
   * Returns the longest round trip that a connection to `cluster`, by default the command's own,
   * has measured. It is undefined until a server has responded.
   */
  roundTripMs(cluster?: SecondCluster): number | undefined
  /** Returns the settings that a command would have if `cluster` were its own. */
  settingsOf(cluster: SecondCluster): Promise<CommandContext['settings']>
  /** Returns the endpoints of `cluster`, or by default of --endpoints or --discovery-srv. */
  endpoints(cluster?: SecondCluster): Promise<readonly string[]>
  /**
   * Opens an S3 bucket without sending a request. The server's URL is the first of these that is
   * set: (1) the --s3-endpoint flag, (2) the `endpoint` argument, (3) ETCDCTL_S3_ENDPOINT or the
   * user's context (a saved cluster configuration), (4) the AWS environment variables.
   */
  openBucket(name: string, endpoint?: string): Promise<Bucket>
  /** Returns whether the user has a context (a saved cluster configuration) with this name. */
  hasContext(name: string): Promise<boolean>
  /**
   * Starts the --command-timeout timer and returns a function that gives call options with the
   * remaining time. Call it before `connect()` to include connecting and authenticating in the
   * timeout, or after it to cover only the RPCs.
   */
  startCommandTimeout(): () => { deadlineMs: number }
  /** Returns the call options that give one RPC all of --command-timeout. */
  commandTimeout(): { deadlineMs: number }
  /** Standard output: its format, and the ways to print to it. */
  readonly out: CommandOutput
  /** Says which hints and other messages for people this run prints. */
  readonly audience: Audience
  /** Standard input: its data, and the prompts. */
  readonly input: CommandInput
  /**
   * Writes text to standard error without a label: etcdctl's own texts, logs, reports and the parts
   * of a prompt. The caller supplies the newline.
   */
  writeStderr(text: string): void
  /** Prints a caution or an outage. See `Notice` for the rules of `text` and `command`. */
  warning(text: string, command?: string): void
  /** Prints progress or a next step. See `Notice` for the rules of `text` and `command`. */
  hint(text: string, command?: string): void
  /**
   * Prints a likely mistake: a notice which says that the result is probably not what the user
   * meant. Under --strict it then throws, so call it before writing or starting a child wherever
   * that is possible. A line that is certainly wrong gets a `UsageError` instead.
   */
  mistake(text: string, options?: Partial<Pick<Notice, 'kind' | 'command'>>): void
  /** Prints what `advice/` has to say about `outcome`. It never fails. */
  advise(outcome: Outcome): Promise<void>
  /** Whether --strict is on, so that `mistake()` throws. */
  readonly isStrict: boolean
  /**
   * Whether the line must behave as in etcdctl, even if that gives a wrong result: the program has
   * that name, etcdctl accepts the line, and --strict is off.
   */
  readonly isDropIn: boolean
  /**
   * Whether a user was named, but the command connected without logging in because the password was
   * empty. etcdctl does the same, and it works while authentication is off.
   */
  isPasswordMissing(cluster?: SecondCluster): boolean
  /**
   * Whether standard input, output and error are all terminals, so that the user can be prompted.
   */
  readonly isInteractive: boolean
  /** Whether standard output and standard error go to the same destination. */
  readonly isOneOutput: boolean
  /** Like `warning()`, until `redirectWarnings()` is called. Connections and buckets use it. */
  logWarning(text: string): void
  /** Lets a command with a log receive the texts of `logWarning()`. */
  redirectWarnings(log: (text: string) => void): void
  /** The standard error stream, for progress displays. Check `isTTY` before drawing on it. */
  readonly stderr: NodeJS.WritableStream & {
    readonly isTTY?: boolean
    readonly columns?: number
    readonly rows?: number
  }
  /**
   * A signal that is aborted when the reader of standard output closes the pipe. After a call to
   * `catchInterrupts()`, the first SIGINT or SIGTERM aborts it too. Without that call, SIGINT and
   * SIGTERM terminate the process immediately.
   */
  readonly signal: AbortSignal
  /** Makes the first SIGINT or SIGTERM abort `signal` instead of terminating the process. */
  catchInterrupts(): void
  /** The effective values of the global flags. */
  readonly globals: GlobalOptions
  /** The value and origin of each global flag. */
  readonly settings: Settings
  /** The name under which the CLI was invoked. It may change decoration, but never a result. */
  readonly program: ProgramName
}

/** A cluster besides the command's own. That of `make-mirror` has flags for its `access`. */
export type SecondCluster =
  | ClusterName
  | { readonly endpoints: readonly string[]; readonly access: Pick<ConnectOptions, 'tls' | 'user'> }
