// A command declares its arguments and flags here, on a commander `Command`. The parser, help and
// completion all read that one declaration.
import type { Argument, Command, Option } from 'commander'
import { UsageError } from '../../errors.js'
import { type anyText, parseBool, textOf, type ValueKind } from './flag-values.js'
import type { Flag } from './parse.js'

/** A flag that a command declares, as opposed to a global flag. */
export interface DeclaredFlag extends Flag {
  /** The value of the flag if it is not set. */
  readonly defaultValue: unknown
  readonly option: Option & FlagRules
}

/** What `conflicts()`, `needs()` and `acceptsNoKeys()` have declared of a flag. */
interface FlagRules {
  readonly conflictsWith?: readonly string[]
  readonly conflictReason?: string | undefined
  readonly neededFlag?: string
  readonly acceptsNoKeys?: boolean
}

/**
 * A commander Command, typed so that the flag types are inferred from the calls that declare them.
 * `Flags` accumulates the flags declared so far and is what `options()` receives.
 */
export interface ArgsDeclaration<Flags = unknown> {
  /** A field that only carries the type `Flags` for `FlagsOf`. It is never set. */
  readonly flags?: Flags
  argument(syntax: string, kindOrParser?: ValueKind | typeof anyText): ArgsDeclaration<Flags>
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
  /** Declares flags that several commands share. */
  add<Other>(
    declare: (command: ArgsDeclaration) => ArgsDeclaration<Other>,
  ): ArgsDeclaration<Flags & Other>
  /** Refuses the flag `name` together with any of `others`. `reason` says what `name` does. */
  conflicts(name: string, others: string[], reason?: string): ArgsDeclaration<Flags>
  /** Refuses the flag `name` without the flag `other`. */
  needs(name: string, other: string): ArgsDeclaration<Flags>
  /**
   * With these flags, a key that does not exist looks like a good result. A key such as `/app/` is
   * then refused without --prefix.
   */
  acceptsNoKeys(...names: string[]): ArgsDeclaration<Flags>
  /**
   * Creates an option for `addOption`. Use it when help should show the default differently from
   * how it is stored, such as `10s` for 10000.
   */
  createOption(syntax: string, description: string): Option
  addOption<Other>(option: Option): ArgsDeclaration<Flags & Other>
}

/** The type of the flags that the function `Declare` declares, as `options()` receives them. */
export type FlagsOf<Declare extends (command: ArgsDeclaration) => ArgsDeclaration> = NonNullable<
  ReturnType<Declare>['flags']
>

/** Maps a flag's syntax to its property: `-l, --sort-by <string>` becomes `{ sortBy: Value }`. */
type FlagProperty<Form extends string, Value> = Form extends `${string}--${infer Name}`
  ? Record<CamelCase<Name extends `${infer Bare} ${string}` ? Bare : Name>, Value>
  : never

type CamelCase<Name extends string> = Name extends `${infer First}-${infer Rest}`
  ? `${First}${Capitalize<CamelCase<Rest>>}`
  : Name

/** The value type of a flag without a parser: string if it takes a value, otherwise boolean. */
type RawValue<Form extends string> = Form extends `${string}<${string}` ? string : boolean

/** A function that declares the positional arguments and flags on `command` and returns it. */
export type ArgsDeclarer = (command: Command) => Command

export const toArgsDeclarer =
  (declare?: (command: ArgsDeclaration) => unknown): ArgsDeclarer =>
  (command) => {
    const declaration: ArgsDeclaration<never> = {
      argument: (syntax, kind) =>
        chain(
          command.argument(syntax, '', typeof kind === 'function' ? kind : kind && textOf(kind)),
        ),
      option: (...args: [string, string]) => chain(command.option(...args)),
      add: (declareShared) => chain(declareShared(declaration)),
      conflicts: (name, conflictsWith, conflictReason) =>
        addRules(name, { conflictsWith, conflictReason }),
      needs: (name, neededFlag) => addRules(name, { neededFlag }),
      acceptsNoKeys: (...names) => chain(names.map((it) => addRules(it, { acceptsNoKeys: true }))),
      createOption: (syntax, description) => command.createOption(syntax, description),
      addOption: (option) => chain(command.addOption(option)),
    }
    const chain = (_result: unknown): ArgsDeclaration<never> => declaration
    function addRules(name: string, rules: FlagRules): ArgsDeclaration<never> {
      const option = command.options.find((it) => it.name() === name)
      if (option === undefined) throw new Error(`internal error: --${name} is not declared`)
      return chain(Object.assign(option, rules))
    }
    declare?.(declaration)
    return command
  }

export const kindOf = ({ parseArg }: Option | Argument): ValueKind | undefined =>
  (parseArg as Flag['parse'] | undefined)?.kind

export const describeEmpty = (subject: string): string =>
  `${subject} is empty; is a shell variable unset?`

export const emptyValueError = (flagName: string): UsageError =>
  new UsageError(describeEmpty(`--${flagName}`))

/** Returns the default value of each flag, by key. */
export const defaultFlagValues = (flags: readonly DeclaredFlag[]): Record<string, unknown> =>
  Object.fromEntries(flags.map(({ key, defaultValue }) => [key, defaultValue]))

/** Converts the name of a flag to camel case: `prev-kv` becomes `prevKv`. */
export const camelCase = (name: string): string =>
  name.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase())

/** Returns the letter of a flag. Every --yes has -y, without declaring it. */
export const shorthandOf = ({ short, long }: Option): string | undefined =>
  long === '--yes' ? 'y' : short?.slice(1)

export function toDeclaredFlag(option: Option): DeclaredFlag {
  const isBoolean = !option.required && !option.optional
  return {
    name: option.name(),
    short: shorthandOf(option),
    // commander treats `--no-password` as the negation of `--password`. pflag has no negation, so
    // it is a separate flag with the key `noPassword`.
    key: camelCase(option.name()),
    isBoolean,
    option,
    description: option.hidden ? undefined : option.description,
    defaultValue: option.defaultValue,
    parse: option.parseArg ?? (isBoolean ? parseBool : (text) => text),
  }
}
