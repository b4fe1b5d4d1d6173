// parse.ts: the words of a command line, taken apart as Go's pflag takes them apart. commander
// holds the declaration; its own parser cannot follow these rules (`--prefix=false`, `-wjson`,
// flags and positionals in any order, the texts of the errors), so this one reads the declaration.
// etcd's server reads its words with Go's own package instead, where `-name` is `--name`.
import { Command, type Option } from 'commander'
import { goQuote } from './argument.js'
import { parseBool, ValueError } from './flag-values.js'

/** One flag: what the parser must know, whoever declared it. */
export interface Flag {
  /** Without the dashes: `prev-kv`. */
  readonly name: string
  readonly short: string | undefined
  /** The name that its value gets: `prevKv`. */
  readonly key: string
  readonly isBoolean: boolean
  /** Reads a text, given what earlier words made of the flag; undefined at its first word. */
  parse(text: string, previous: unknown): unknown
}

export interface ParsedArgs {
  /** Values of the flags that were given, by key. */
  readonly values: Readonly<Record<string, unknown>>
  /** Names of the flags that were given. */
  readonly explicitFlags: ReadonlySet<string>
  readonly positionals: readonly string[]
  /** How many positionals stand before the first `--`; undefined without one. */
  readonly positionalsBeforeSeparator: number | undefined
}

/** A line that cannot be taken apart: see mistyped.ts for what is said of it. */
export class ParseError extends Error {
  override readonly name = 'ParseError'
  readonly exitCode: number
  /** Its name or letter, without dashes, where that is the mistake. */
  readonly unknownFlag: string | undefined

  constructor(
    message: string,
    {
      exitCode = 1,
      ...rest
    }: { exitCode?: number; unknownFlag?: string | undefined; cause?: unknown } = {},
  ) {
    super(message, { cause: rest.cause })
    this.exitCode = exitCode
    this.unknownFlag = rest.unknownFlag
  }
}

/** The words of a server: a flag has one dash or two, and no letter stands for it but -h. */
export function parseServerArgs(args: readonly string[], flags: readonly Flag[]): ParsedArgs {
  try {
    return parseCommandLine(args, flags, { isServer: true })
  } catch (error) {
    if (!(error instanceof ParseError)) throw error
    throw new ParseError(error.message, { ...error, exitCode: 2 })
  }
}

export function parseCommandLine(
  args: readonly string[],
  flags: readonly Flag[],
  { isServer = false }: { isServer?: boolean } = {},
): ParsedArgs {
  const values: Record<string, unknown> = {}
  const explicitFlags = new Set<string>()
  const positionals: string[] = []
  const rest = [...args].reverse() // the next word is the last

  const set = (flag: Flag, text: string): void => {
    try {
      values[flag.key] = flag.parse(text, values[flag.key])
    } catch (error) {
      if (!(error instanceof ValueError)) throw error
      const flagLabel =
        flag.short === undefined ? `--${flag.name}` : `-${flag.short}, --${flag.name}`
      const message = `invalid argument ${goQuote(text)} for "${flagLabel}" flag`
      throw new ParseError(`${message}: ${error.message}`, { cause: error })
    }
    explicitFlags.add(flag.name)
  }

  for (let arg = rest.pop(); arg !== undefined; arg = rest.pop()) {
    if (arg === '--') {
      const positionalsBeforeSeparator = positionals.length
      return {
        values,
        explicitFlags,
        positionals: [...positionals, ...rest.reverse()],
        positionalsBeforeSeparator,
      }
    }
    if (isServer && /^-[^-]./s.test(arg)) parseLongFlag(`-${arg}`, { rest, flags, set })
    else if (arg.startsWith('--')) parseLongFlag(arg, { rest, flags, set })
    else if (arg.startsWith('-') && arg.length > 1) parseShortFlags(arg, { rest, flags, set })
    else positionals.push(arg)
  }
  return { values, explicitFlags, positionals, positionalsBeforeSeparator: undefined }
}

interface ParserState {
  readonly rest: string[]
  readonly flags: readonly Flag[]
  set(flag: Flag, text: string): void
}

function parseLongFlag(arg: string, { rest, flags, set }: ParserState): void {
  const equalsIndex = arg.indexOf('=')
  const name = arg.slice(2, equalsIndex < 0 ? undefined : equalsIndex)
  if (name === '' || name.startsWith('-')) throw new ParseError(`bad flag syntax: ${arg}`)
  const flag = flags.find((candidate) => candidate.name === name)
  if (flag === undefined) throw new ParseError(`unknown flag: --${name}`, { unknownFlag: name })
  const value = equalsIndex >= 0 ? arg.slice(equalsIndex + 1) : flag.isBoolean ? 'true' : rest.pop()
  if (value === undefined) throw new ParseError(`flag needs an argument: ${arg}`)
  set(flag, value)
}

/** `-hw json`: letters in a row; the first that takes a value takes all that follows. */
function parseShortFlags(arg: string, { rest, flags, set }: ParserState): void {
  let letters = arg.slice(1)
  while (letters !== '') {
    const [letter = ''] = letters
    const location = `'${letter}' in -${letters}`
    const flag = flags.find((candidate) => candidate.short === letter)
    if (flag === undefined) {
      // `-prefix` may be a dash too few.
      const unknownFlag = flags.some(({ name }) => name === letters) ? letters : letter
      throw new ParseError(`unknown shorthand flag: ${location}`, { unknownFlag })
    }
    const attached = letters.slice(letter.length)
    const hasEquals = attached.startsWith('=') && attached.length > 1
    if (flag.isBoolean && !hasEquals) {
      set(flag, 'true')
      letters = attached
      continue
    }
    const value = hasEquals ? attached.slice(1) : attached !== '' ? attached : rest.pop()
    if (value === undefined) throw new ParseError(`flag needs an argument: ${location}`)
    set(flag, value)
    return
  }
}

/** `--no-password` has the key noPassword: it is no negation of `--password`. */
export interface DeclaredFlag extends Flag {
  /** What it holds when nobody gives it. */
  readonly defaultValue: unknown
}

/**
 * A commander Command, typed so that the flags are inferred from the calls that declare them.
 * `Flags` is what options() gets for the declarations so far.
 */
export interface ArgsDeclaration<Flags = unknown> {
  readonly flags?: Flags
  argument(syntax: string): ArgsDeclaration<Flags>
  option<F extends string>(
    syntax: F,
    description: string,
  ): ArgsDeclaration<Flags & FlagProperty<F, RawValue<F> | undefined>>
  option<F extends string>(
    syntax: F,
    description: string,
    defaultValue: RawValue<F>,
  ): ArgsDeclaration<Flags & FlagProperty<F, RawValue<F>>>
  option<F extends string, Value>(
    syntax: F,
    description: string,
    parseValue: (text: string, previous: Value | undefined) => Value,
  ): ArgsDeclaration<Flags & FlagProperty<F, Value | undefined>>
  option<F extends string, Value>(
    syntax: F,
    description: string,
    parseValue: (text: string, previous: Value) => Value,
    defaultValue: Value,
  ): ArgsDeclaration<Flags & FlagProperty<F, Value>>
  /** For a default that help shows in other words. */
  createOption(syntax: string, description: string): Option
  addOption<Other>(option: Option): ArgsDeclaration<Flags & Other>
}

/** What options() gets of the flags that `Words` declares. */
export type FlagsOf<Declare extends (command: ArgsDeclaration) => ArgsDeclaration> = NonNullable<
  ReturnType<Declare>['flags']
>

/** `-l, --sort-by <string>` is held as sortBy. */
type FlagProperty<Form extends string, Value> = Form extends `${string}--${infer Name}`
  ? Record<CamelCase<Name extends `${infer Bare} ${string}` ? Bare : Name>, Value>
  : never

type CamelCase<Name extends string> = Name extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Name

/** What a flag holds that no function reads. */
type RawValue<Form extends string> = Form extends `${string}<${string}` ? string : boolean

/** Declares what a command or the tool itself takes, and gives back what it was declared to. */
export type ArgsDeclarer = <To extends ArgsDeclaration>(command: To) => To

/** Declares a command on a commander Command and returns its options in the tokenizer's form. */
export function collectFlags(
  declareArgs: (command: ArgsDeclaration) => ArgsDeclaration,
): readonly DeclaredFlag[] {
  const command = new Command()
  declareArgs(command)
  return command.options.map(toDeclaredFlag)
}

export const defaultFlagValues = (flags: readonly DeclaredFlag[]): Record<string, unknown> =>
  Object.fromEntries(flags.map(({ key, defaultValue }) => [key, defaultValue]))

function toDeclaredFlag(option: Option): DeclaredFlag {
  const isBoolean = !option.required && !option.optional
  const attribute = option.attributeName()
  return {
    name: option.name(),
    short: option.short?.slice(1),
    // commander takes `--no-password` for the negation of `--password`; pflag has no negation.
    key: option.negate ? `no${attribute.charAt(0).toUpperCase()}${attribute.slice(1)}` : attribute,
    isBoolean,
    defaultValue: option.defaultValue,
    parse: option.parseArg ?? (isBoolean ? parseBool : (text) => text),
  }
}
