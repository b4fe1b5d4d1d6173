// This module checks a request in the input of `txn` or `watch -i` as its command would.
import { Command } from 'commander'
import type { CommandContext, DefinedCommand } from '../../command.js'
import { toDeclaredFlag } from '../arguments/declaration.js'
import type { ParsedArgs } from '../arguments/parse.js'
import { keyArgsOf, looksLikePrefix, needsExplanation } from './key-checks.js'
import { checkLine } from './line-checks.js'

export interface RequestCommand extends Pick<DefinedCommand, 'declareArgs' | 'effect'> {
  readonly name: string
}

export async function checkRequest(
  ctx: CommandContext,
  { name, declareArgs, effect }: RequestCommand,
  parsed: ParsedArgs,
): Promise<void> {
  const { registeredArguments: declaredArgs, options } = declareArgs(new Command())
  const line = { ...parsed, path: [name], declaredArgs, flags: options.map(toDeclaredFlag), effect }
  checkLine(ctx, line)
  const keyArgs = keyArgsOf(line)
  if (keyArgs.end !== undefined || !looksLikePrefix(keyArgs.key)) return
  if (!needsExplanation(ctx, keyArgs)) return
  const { explainNoKeys } = await import('../../runtime/guards/no-keys.js')
  await explainNoKeys(ctx, { ...keyArgs, command: 'request', isUnchecked: true })
}
