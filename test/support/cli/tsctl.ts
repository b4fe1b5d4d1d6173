// This fixture runs command lines in this process against a real server, and returns their output
// as text.
import { lastLine, type Run, type RunOptions, run } from './run.js'

export interface TsctlOptions extends RunOptions {
  /**
   * A server or its endpoint, which becomes ETCDCTL_ENDPOINTS. Without it, the command, `env` or a
   * context must name the server.
   */
  server?: string | { readonly endpoint: string }
  /**
   * Names that stand for a value in the command, such as `{ DIR: dir }`. They are replaced after
   * the line is split, so a value may contain spaces.
   */
  placeholders?: Readonly<Record<string, string>>
}

/**
 * A command and optionally its options, as in `('import --force', file, { stdin })`. Only a string
 * in the first position is split, by `splitLine`. Any other string is one argument, and an array
 * is a list of arguments.
 */
type Call = Args | [...Args, TsctlOptions | undefined]
type Args = (string | readonly string[])[]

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

  /** The complete lines of standard output, without their line breaks. */
  get lines(): string[] {
    return this.stdout.split('\n').slice(0, -1)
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
  (...call: Call): Promise<TsctlResult>
  /** Returns the standard output of a command that must exit with 0, and throws otherwise. */
  ok(...call: Call): Promise<string>
  /**
   * Returns the exit code, standard output and the last line of standard error as one text to
   * compare, such as `0 | OK`. Empty parts are omitted.
   */
  summary(...call: Call): Promise<string>
  /** Replaces the default placeholders in a text, such as an expected message. */
  fill(text: string): string
}

/**
 * Returns a `tsctl` whose commands share `defaults`. Pass a function if they are not known until a
 * hook has run. The options of a call replace the defaults, except that `env` adds to them.
 */
export function createTsctl(defaults: TsctlOptions | (() => TsctlOptions) = {}): Tsctl {
  const readDefaults = () => (typeof defaults === 'function' ? defaults() : defaults)

  async function tsctl(...call: Call): Promise<TsctlResult> {
    const { args, options } = parseCall(call)
    const shared = readDefaults()
    const { server, placeholders = {}, ...runOptions } = { ...shared, ...options }
    const endpoint = typeof server === 'string' ? server : server?.endpoint
    const env = {
      ...(endpoint !== undefined && { ETCDCTL_ENDPOINTS: endpoint }),
      ...shared.env,
      ...options.env,
    }
    const argv = args.map((arg) => fillPlaceholders(arg, placeholders))
    return new TsctlResult(await run(argv, { connection: 'real', ...runOptions, env }))
  }

  async function ok(...call: Call): Promise<string> {
    const { code, stdout, stderr } = await tsctl(...call)
    if (code === 0) return stdout
    throw new Error(`\`tsctl ${parseCall(call).args.join(' ')}\` exited with ${code}: ${stderr}`)
  }

  async function summary(...call: Call): Promise<string> {
    const result = await tsctl(...call)
    const parts = [result.code, result.stdout.trimEnd(), lastLine(result)]
    return parts.filter((part) => part !== '').join(' | ')
  }

  const fill = (text: string): string => fillPlaceholders(text, readDefaults().placeholders ?? {})

  return Object.assign(tsctl, { ok, summary, fill })
}

function parseCall(call: Call): { args: string[]; options: TsctlOptions } {
  const args: string[] = []
  let options: TsctlOptions = {}
  for (const [index, part] of call.entries()) {
    if (typeof part === 'string') args.push(...(index === 0 ? splitLine(part) : [part]))
    else if (Array.isArray(part)) args.push(...part)
    else options = { ...options, ...(part as TsctlOptions) } // `isArray` keeps readonly arrays.
  }
  return { args, options }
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
