// This fixture runs command lines in this process against a real server, and returns their output
// as text.
import { lastLine, type Run, type RunOptions, run } from './run.js'

/** A list of arguments, or a line that `splitLine` turns into one. */
export type Command = string | readonly string[]

export interface TsctlOptions extends RunOptions {
  /** Sets ETCDCTL_ENDPOINTS. Without it, the command, `env` or a context must name the server. */
  server?: { readonly endpoint: string }
  /**
   * Names that stand for a value in the command, such as `{ DIR: dir }`. They are replaced after
   * the line is split, so a value may contain spaces.
   */
  placeholders?: Readonly<Record<string, string>>
}

/** `toEqual` compares the three fields and ignores the getters. */
export class TsctlResult {
  readonly code: number
  readonly stdout: string
  readonly stderr: string
  readonly #run: Run

  constructor(run: Run) {
    this.code = run.code
    this.stdout = run.stdout.toString()
    this.stderr = run.stderr
    this.#run = run
  }

  /** Standard output before it is decoded as UTF-8. */
  get stdoutBytes(): Buffer {
    return this.#run.stdout
  }

  /** Standard output and standard error, interleaved in the order of writing. */
  get shown(): string {
    return this.#run.shown
  }

  /** The options of each connection that the command opened. */
  get dialled(): Run['dialled'] {
    return this.#run.dialled
  }
}

export interface Tsctl {
  (command: Command, options?: TsctlOptions): Promise<TsctlResult>
  /** Returns the standard output of a command that must exit with 0, and throws otherwise. */
  ok(command: Command, options?: TsctlOptions): Promise<string>
  /**
   * Returns the exit code, standard output and the last line of standard error as one text to
   * compare, such as `0 | OK`. Empty parts are omitted.
   */
  summary(command: Command, options?: TsctlOptions): Promise<string>
}

/**
 * Returns a `tsctl` whose commands share `defaults`. Pass a function if they are not known until a
 * hook has run. The options of a call replace the defaults, except that `env` adds to them.
 */
export function createTsctl(defaults: TsctlOptions | (() => TsctlOptions) = {}): Tsctl {
  async function tsctl(command: Command, options: TsctlOptions = {}): Promise<TsctlResult> {
    const shared = typeof defaults === 'function' ? defaults() : defaults
    const { server, placeholders = {}, ...runOptions } = { ...shared, ...options }
    const env = {
      ...(server && { ETCDCTL_ENDPOINTS: server.endpoint }),
      ...shared.env,
      ...options.env,
    }
    const args = typeof command === 'string' ? splitLine(command) : command
    const argv = args.map((arg) => fillPlaceholders(arg, placeholders))
    return new TsctlResult(await run(argv, { connection: 'real', ...runOptions, env }))
  }

  async function ok(command: Command, options?: TsctlOptions): Promise<string> {
    const { code, stdout, stderr } = await tsctl(command, options)
    if (code === 0) return stdout
    throw new Error(`\`tsctl ${[command].flat().join(' ')}\` exited with ${code}: ${stderr}`)
  }

  async function summary(command: Command, options?: TsctlOptions): Promise<string> {
    const result = await tsctl(command, options)
    const parts = [result.code, result.stdout.trimEnd(), lastLine(result)]
    return parts.filter((part) => part !== '').join(' | ')
  }

  return Object.assign(tsctl, { ok, summary })
}

/**
 * Splits a line at its spaces. Single quotes around a whole argument let it contain spaces or be
 * empty. No other character is special, so JSON needs no escapes.
 */
export const splitLine = (line: string): string[] =>
  [...line.matchAll(/'([^']*)'(?= |$)|[^ ]+/g)].map(([arg, quoted]) => quoted ?? arg)

function fillPlaceholders(arg: string, values: Readonly<Record<string, string>>): string {
  const names = Object.keys(values)
  if (names.length === 0) return arg
  return arg.replace(new RegExp(`\\b(${names.join('|')})\\b`, 'g'), (name) => values[name] ?? name)
}
