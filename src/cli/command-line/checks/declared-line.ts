// A `DeclaredLine` is a parsed command line, or a request in `txn` or `watch -i`, together with the
// declarations of its command. The checks of a line read nothing else.

import type { CommandContext, DefinedCommand } from '../../command.js'
import { kindOf } from '../arguments/declaration.js'
import type { ParsedArgs } from '../arguments/parse.js'
import type { ResolvedCommand } from '../resolve-command.js'

export interface DeclaredLine
  extends ParsedArgs,
    Pick<ResolvedCommand, 'declaredArgs' | 'declaredFlags' | 'flags' | 'path'> {
  readonly command: DefinedCommand
  /** The whole command line. It is undefined for a request. */
  readonly argv?: readonly string[]
}

/** What the checks know besides the line, and how they report a line that may also be correct. */
export type LineContext = Pick<
  CommandContext,
  'env' | 'program' | 'settings' | 'audience' | 'isDropIn' | 'isStrict' | 'warning' | 'mistake'
>

/** Returns the index of the argument that ends a range, or -1 if the command has none. */
export const rangeEndIndex = ({ declaredArgs }: DeclaredLine): number =>
  declaredArgs.findIndex((it) => kindOf(it) === 'rangeEnd')

/** Returns the index of the argument that begins a child's command, or -1. */
export const childIndex = ({ declaredArgs }: DeclaredLine): number =>
  declaredArgs.findIndex((it) => kindOf(it) === 'childCommand')

/** The child's command of `watch` must follow `--`, because the range's end is optional. */
export const hasRangeBeforeChild = (line: DeclaredLine): boolean =>
  childIndex(line) >= 0 && rangeEndIndex(line) >= 0

/** Returns the positional arguments without a child's command that follows `--`. */
export const ownArgs = (line: DeclaredLine): readonly string[] =>
  line.positionals.slice(0, childIndex(line) < 0 ? undefined : line.positionalsBeforeSeparator)

/** Returns the positional arguments before `--`. Those after it are meant as they are written. */
export const argsBeforeSeparator = (line: DeclaredLine): readonly string[] =>
  line.positionals.slice(0, line.positionalsBeforeSeparator)
