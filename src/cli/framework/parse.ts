// parse.ts: the words of a command line, taken apart as Go's pflag takes them apart. commander
// holds the declaration; its own parser cannot follow these rules (`--prefix=false`, `-wjson`,
// flags and positionals in any order, the texts of the errors), so this one reads the declaration.
// etcd's server reads its words with Go's own package instead, where `-name` is `--name`.
import { Command, type Option } from 'commander'
import { goQuote } from './argument.js'
import { boolean, ValueError } from './values.js'

/** One flag: what the parser must know, whoever declared it. */
export interface Flag {
  /** Without the dashes: `prev-kv`. */
  readonly name: string
  readonly short: string | undefined
  /** The name that its value gets: `prevKv`. */
  readonly key: string
  readonly isBoolean: boolean
  /** Reads a text, given what earlier words made of the flag; undefined at its first word. */
  read(text: string, before: unknown): unknown
}

export interface Parsed {
  /** Values of the flags that were given, by key. */
  readonly values: Readonly<Record<string, unknown>>
  /** Names of the flags that were given. */
  readonly given: ReadonlySet<string>
  readonly positionals: readonly string[]
  /** How many positionals stand before the first `--`; undefined without one. */
  readonly beforeSeparator: number | undefined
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
export function parseServerWords(words: readonly string[], flags: readonly Flag[]): Parsed {
  try {
    return parse(words, flags, { isServer: true })
  } catch (error) {
    if (!(error instanceof ParseError)) throw error
    throw new ParseError(error.message, { ...error, exitCode: 2 })
  }
}

export function parse(
  words: readonly string[],
  flags: readonly Flag[],
  { isServer = false }: { isServer?: boolean } = {},
): Parsed {
  const values: Record<string, unknown> = {}
  const given = new Set<string>()
  const positionals: string[] = []
  const rest = [...words].reverse() // the next word is the last

  const set = (flag: Flag, text: string): void => {
    try {
      values[flag.key] = flag.read(text, values[flag.key])
    } catch (error) {
      if (!(error instanceof ValueError)) throw error
      const shown = flag.short === undefined ? `--${flag.name}` : `-${flag.short}, --${flag.name}`
      const what = `invalid argument ${goQuote(text)} for "${shown}" flag`
      throw new ParseError(`${what}: ${error.message}`, { cause: error })
    }
    given.add(flag.name)
  }

  for (let word = rest.pop(); word !== undefined; word = rest.pop()) {
    if (word === '--') {
      const beforeSeparator = positionals.length
      return { values, given, positionals: [...positionals, ...rest.reverse()], beforeSeparator }
    }
    if (isServer && /^-[^-]./s.test(word)) longFlag(`-${word}`, { rest, flags, set })
    else if (word.startsWith('--')) longFlag(word, { rest, flags, set })
    else if (word.startsWith('-') && word.length > 1) shortFlags(word, { rest, flags, set })
    else positionals.push(word)
  }
  return { values, given, positionals, beforeSeparator: undefined }
}

interface Setting {
  readonly rest: string[]
  readonly flags: readonly Flag[]
  set(flag: Flag, text: string): void
}

function longFlag(word: string, { rest, flags, set }: Setting): void {
  const equals = word.indexOf('=')
  const name = word.slice(2, equals < 0 ? undefined : equals)
  if (name === '' || name.startsWith('-')) throw new ParseError(`bad flag syntax: ${word}`)
  const flag = flags.find((one) => one.name === name)
  if (flag === undefined) throw new ParseError(`unknown flag: --${name}`, { unknownFlag: name })
  const value = equals >= 0 ? word.slice(equals + 1) : flag.isBoolean ? 'true' : rest.pop()
  if (value === undefined) throw new ParseError(`flag needs an argument: ${word}`)
  set(flag, value)
}

/** `-hw json`: letters in a row; the first that takes a value takes all that follows. */
function shortFlags(word: string, { rest, flags, set }: Setting): void {
  let letters = word.slice(1)
  while (letters !== '') {
    const [letter = ''] = letters
    const where = `'${letter}' in -${letters}`
    const flag = flags.find((one) => one.short === letter)
    if (flag === undefined) {
      // `-prefix` may be a dash too few.
      const unknownFlag = flags.some(({ name }) => name === letters) ? letters : letter
      throw new ParseError(`unknown shorthand flag: ${where}`, { unknownFlag })
    }
    const attached = letters.slice(letter.length)
    const hasEquals = attached.startsWith('=') && attached.length > 1
    if (flag.isBoolean && !hasEquals) {
      set(flag, 'true')
      letters = attached
      continue
    }
    const value = hasEquals ? attached.slice(1) : attached !== '' ? attached : rest.pop()
    if (value === undefined) throw new ParseError(`flag needs an argument: ${where}`)
    set(flag, value)
    return
  }
}

/** `--no-password` has the key noPassword: it is no negation of `--password`. */
export interface DeclaredFlag extends Flag {
  /** What it holds when nobody gives it. */
  readonly initial: unknown
}

/**
 * A commander Command, typed so that the flags are inferred from the calls that declare them.
 * `Flags` is what options() gets for the declarations so far.
 */
export interface Declaration<Flags = unknown> {
  readonly flags?: Flags
  argument(form: string): Declaration<Flags>
  option<F extends string>(
    form: F,
    about: string,
  ): Declaration<Flags & Held<F, Plain<F> | undefined>>
  option<F extends string>(
    form: F,
    about: string,
    initial: Plain<F>,
  ): Declaration<Flags & Held<F, Plain<F>>>
  option<F extends string, Value>(
    form: F,
    about: string,
    read: (text: string, before: Value | undefined) => Value,
  ): Declaration<Flags & Held<F, Value | undefined>>
  option<F extends string, Value>(
    form: F,
    about: string,
    read: (text: string, before: Value) => Value,
    initial: Value,
  ): Declaration<Flags & Held<F, Value>>
  /** For a default that help shows in other words. */
  createOption(form: string, about: string): Option
  addOption<Other>(option: Option): Declaration<Flags & Other>
}

/** What options() gets of the flags that `Words` declares. */
export type FlagsOf<Words extends (command: Declaration) => Declaration> = NonNullable<
  ReturnType<Words>['flags']
>

/** `-l, --sort-by <string>` is held as sortBy. */
type Held<Form extends string, Value> = Form extends `${string}--${infer Name}`
  ? Record<CamelCase<Name extends `${infer Bare} ${string}` ? Bare : Name>, Value>
  : never

type CamelCase<Name extends string> = Name extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Name

/** What a flag holds that no function reads. */
type Plain<Form extends string> = Form extends `${string}<${string}` ? string : boolean

/** Declares what a command or the tool itself takes, and gives back what it was declared to. */
export type Words = <To extends Declaration>(command: To) => To

/** Declares a command on a commander Command and returns its options in the tokenizer's form. */
export function declaredFlags(
  words: (command: Declaration) => Declaration,
): readonly DeclaredFlag[] {
  const command = new Command()
  words(command)
  return command.options.map(flagOf)
}

export const initialValues = (flags: readonly DeclaredFlag[]): Record<string, unknown> =>
  Object.fromEntries(flags.map(({ key, initial }) => [key, initial]))

function flagOf(option: Option): DeclaredFlag {
  const isBoolean = !option.required && !option.optional
  const attribute = option.attributeName()
  return {
    name: option.name(),
    short: option.short?.slice(1),
    // commander takes `--no-password` for the negation of `--password`; pflag has no negation.
    key: option.negate ? `no${attribute.charAt(0).toUpperCase()}${attribute.slice(1)}` : attribute,
    isBoolean,
    initial: option.defaultValue,
    read: option.parseArg ?? (isBoolean ? boolean : (text) => text),
  }
}
