// This module parses command-line arguments as Go's pflag does. Flags are declared with commander,
// but its parser cannot follow pflag's rules (`--prefix=false`, `-wjson`, flags and positional
// arguments in any order, the error texts), so this parser reads commander's declarations instead.
// The etcd server uses Go's standard flag package, in which `-name` means `--name`;
// `parseServerArgs` accepts that form too.

import { OperatingError } from '../../../platform/operating-error.js'
import type { FailureCode } from '../../errors.js'
import { goQuote } from './argument.js'
import { ValueError, type ValueKind } from './flag-values.js'

/** What the parser needs to know about a flag, whether it is global or declared by a command. */
export interface Flag {
  /** The long name without dashes, such as `prev-kv`. */
  readonly name: string
  readonly short: string | undefined
  /** The property name of the parsed value, such as `prevKv`. */
  readonly key: string
  readonly isBoolean: boolean
  /** Completion leaves out a flag that has none. */
  readonly description?: string | undefined
  /**
   * Parses one value of the flag. `previous` is the result for its previous occurrence, or
   * undefined for the first. See `withKind` for its `kind`.
   */
  readonly parse: {
    (text: string, previous: unknown): unknown
    readonly kind?: ValueKind
    readonly emptyMeaning?: string
  }
}

export interface ParsedArgs {
  /** The values of the flags that were set explicitly, by key. */
  readonly values: Readonly<Record<string, unknown>>
  /** The long names of the flags that were set explicitly. */
  readonly explicitFlags: ReadonlySet<string>
  readonly positionals: readonly string[]
  /** The number of positional arguments before the first `--`, or undefined if there is no `--`. */
  readonly positionalsBeforeSeparator: number | undefined
  /** Each occurrence of a flag, in the order of the line. */
  readonly typedFlags: readonly TypedFlag[]
}

export interface TypedFlag {
  readonly name: string
  /** The value before it is parsed. It may be a secret. */
  readonly text: string
  /** The number of positional arguments that precede it. */
  readonly positionalsBefore: number
}

export interface UnknownFlag {
  /** The name or letter, without dashes. */
  readonly name: string
  /** The letters from an unknown one up to any `=`, as in `-field=x`. They may be a secret. */
  readonly word?: string | undefined
  /** The text that would be its value, if it took one. It may be a secret. */
  readonly value: string | undefined
  /** The number of positional arguments that precede it. */
  readonly positionalsBefore: number
}

interface ParseErrorOptions extends ErrorOptions {
  code?: FailureCode
  unknownFlag?: UnknownFlag | undefined
  isText?: boolean
}

/** A command line that cannot be parsed. `formatUsageError` formats it for the user. */
export class ParseError extends OperatingError {
  readonly code: FailureCode
  readonly unknownFlag: UnknownFlag | undefined
  /** Whether the argument begins with a dash, but does not have the form of a flag. */
  readonly isText: boolean

  constructor(message: string, options: ParseErrorOptions = {}) {
    super(message, options)
    this.code = options.code ?? 'failure'
    this.unknownFlag = options.unknownFlag
    this.isText = options.isText ?? false
  }
}

/**
 * Parses arguments as the etcd server does: a flag has one or two dashes, -h is the only shorthand,
 * and errors exit with 2.
 */
export function parseServerArgs(args: readonly string[], flags: readonly Flag[]): ParsedArgs {
  try {
    return parseCommandLine(args, flags, { isServer: true })
  } catch (error) {
    if (!(error instanceof ParseError)) throw error
    throw new ParseError(error.message, { ...error, code: 'invalidServerFlag' })
  }
}

/**
 * Splits `args` into flag values and positional arguments.
 * @throws ParseError
 */
export function parseCommandLine(
  args: readonly string[],
  flags: readonly Flag[],
  { isServer = false }: { isServer?: boolean } = {},
): ParsedArgs {
  const values: Record<string, unknown> = {}
  const explicitFlags = new Set<string>()
  const positionals: string[] = []
  const typedFlags: TypedFlag[] = []
  const rest = [...args].reverse() // reversed, so that pop() returns the next argument

  const set = (flag: Flag, text: string): void => {
    try {
      values[flag.key] = flag.parse(text, values[flag.key])
    } catch (error) {
      if (!(error instanceof ValueError)) throw error
      const flagLabel =
        flag.short === undefined ? `--${flag.name}` : `-${flag.short}, --${flag.name}`
      const shownValue = goQuote(error.shownValue ?? text)
      const message = `invalid argument ${shownValue} for "${flagLabel}" flag`
      throw new ParseError(`${message}: ${error.message}`, { cause: error })
    }
    explicitFlags.add(flag.name)
    typedFlags.push({ name: flag.name, text, positionalsBefore: positionals.length })
  }

  const state = { remainingArgs: rest, flags, positionals, setFlag: set }
  for (let arg = rest.pop(); arg !== undefined; arg = rest.pop()) {
    if (arg === '--') {
      const positionalsBeforeSeparator = positionals.length
      return {
        values,
        explicitFlags,
        positionals: [...positionals, ...rest.reverse()],
        positionalsBeforeSeparator,
        typedFlags,
      }
    }
    if (isServer && /^-[^-]./s.test(arg)) parseLongFlag(`-${arg}`, state)
    else if (arg.startsWith('--')) parseLongFlag(arg, state)
    else if (arg.startsWith('-') && arg.length > 1) parseShortFlags(arg, state)
    else positionals.push(arg)
  }
  return { values, explicitFlags, positionals, positionalsBeforeSeparator: undefined, typedFlags }
}

interface ParserState {
  readonly remainingArgs: string[]
  readonly flags: readonly Flag[]
  readonly positionals: readonly string[]
  setFlag(flag: Flag, text: string): void
}

function parseLongFlag(arg: string, state: ParserState): void {
  const { remainingArgs, flags, positionals, setFlag } = state
  const equalsIndex = arg.indexOf('=')
  const name = arg.slice(2, equalsIndex < 0 ? undefined : equalsIndex)
  if (name === '' || name.startsWith('-'))
    throw new ParseError(`bad flag syntax: ${arg}`, { isText: true })
  const flag = flags.find((candidate) => candidate.name === name)
  if (flag === undefined) {
    const value = equalsIndex >= 0 ? arg.slice(equalsIndex + 1) : remainingArgs.at(-1)
    const unknownFlag = { name, value, positionalsBefore: positionals.length }
    const options = { unknownFlag, isText: !/^[\w-]+$/.test(name) }
    throw new ParseError(`unknown flag: --${name}`, options)
  }
  const value =
    equalsIndex >= 0 ? arg.slice(equalsIndex + 1) : flag.isBoolean ? 'true' : remainingArgs.pop()
  if (value === undefined) throw new ParseError(`flag needs an argument: ${arg}`)
  setFlag(flag, value)
}

/**
 * Parses combined shorthands such as `-hw json`. The first flag that takes a value consumes the
 * rest of the argument, or else the next one.
 */
function parseShortFlags(arg: string, state: ParserState): void {
  const { remainingArgs, flags, setFlag } = state
  let letters = arg.slice(1)
  while (letters !== '') {
    const [letter = ''] = letters
    const flag = flags.find((candidate) => candidate.short === letter)
    if (flag === undefined) throw unknownShorthandError(letters, state)
    const attached = letters.slice(letter.length)
    const hasEquals = attached.startsWith('=') && attached.length > 1
    if (flag.isBoolean && !hasEquals) {
      setFlag(flag, 'true')
      letters = attached
      continue
    }
    const value = hasEquals ? attached.slice(1) : attached !== '' ? attached : remainingArgs.pop()
    if (value === undefined)
      throw new ParseError(`flag needs an argument: '${letter}' in -${letters}`)
    setFlag(flag, value)
    return
  }
}

/** Returns the error for the first of `letters`. The others may be a password, as in `-pSECRET`. */
function unknownShorthandError(
  letters: string,
  { remainingArgs, flags, positionals }: ParserState,
): ParseError {
  const [letter = ''] = letters
  const attached = letters.slice(letter.length)
  // If the letters spell a long flag, as in `-prefix`, that flag is suggested.
  const [word] = letters.split('=')
  const longFlag = flags.find(({ name }) => name === word)
  const isHarmless = longFlag !== undefined || /^([\d.]+|[^pu][a-z]{0,2}|.)$/i.test(letters)
  const shown = isHarmless ? letters : `${letter}***`
  const value = attached.replace(/^=/, '') || remainingArgs.at(-1)
  return new ParseError(`unknown shorthand flag: '${letter}' in -${shown}`, {
    unknownFlag: {
      name: longFlag?.name ?? letter,
      word,
      value,
      positionalsBefore: positionals.length,
    },
    isText: !/[a-z]/i.test(letter),
  })
}
