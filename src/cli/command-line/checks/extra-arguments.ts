// This module describes the arguments that a line has too many. They are never repeated, because
// one of them may be a password.

import { formatCount } from '../../../platform/plural.js'
import type { CommandContext } from '../../command.js'
import { describeDetachedValue, findDetachedValues } from '../arguments/detached-value.js'
import { selectContext } from '../flags/contexts-location.js'
import { endsWithChildCommand } from '../resolve-command.js'
import { childIndex, type DeclaredLine, hasRangeBeforeChild, ownArgs } from './declared-line.js'

type Caller = Pick<CommandContext, 'env' | 'program'>

/** Returns undefined unless the line has more arguments than its command declares. */
export function findExtraArgs(line: DeclaredLine, caller: Caller): string | undefined {
  const { declaredArgs, argv = [], path } = line
  const isBeforeChild = hasRangeBeforeChild(line)
  if (line.command.hasHiddenArgs || declaredArgs.some((it) => it.variadic)) return undefined
  if (!isBeforeChild && (childIndex(line) >= 0 || endsWithChildCommand(line, line)))
    return undefined
  const declared = declaredArgs.slice(0, isBeforeChild ? -1 : undefined)
  const extra = ownArgs(line).slice(declared.length)
  if (extra.length === 0) return undefined
  const [detached] = findDetachedValues(argv, path)
  if (detached !== undefined) return describeDetachedValue(detached)
  const names = declared.map((it) => (it.required ? `<${it.name()}>` : `[${it.name()}]`))
  const usage = names.length === 0 ? 'no arguments' : `only ${names.join(' ')}`
  const count = formatCount(extra.length, 'argument')
  const problem = `there ${extra.length === 1 ? 'is' : 'are'} ${count} too many`
  const advice = adviseOnExtraArgs(line, extra, caller)
  return `${problem}: \`${path.join(' ')}\` takes ${usage}${advice ? `; ${advice}` : ''}`
}

function adviseOnExtraArgs(
  line: DeclaredLine,
  extra: readonly string[],
  caller: Caller,
): string | undefined {
  if (line.command.extraArgAdvice !== undefined) return line.command.extraArgAdvice
  if (hasRangeBeforeChild(line)) return 'to run a command, put `--` before it'
  if (extra.some((arg) => /^-./.test(arg))) return 'flags must come before the `--`'
  if (line.declaredArgs.length === 0) {
    // Without its context, an endpoint gets neither the CA nor the login.
    return selectContext({ parsed: line, env: caller.env, program: caller.program }) === undefined
      ? 'select a cluster or a member with --context NAME or --endpoints URL'
      : 'select a cluster with --context NAME, or a member with --context NAME --endpoints URL'
  }
  if (extra.includes('')) return 'one is empty, so is a shell variable unset?'
  return line.command.effect === 'store' ? 'a value with spaces needs quotes' : undefined
}
