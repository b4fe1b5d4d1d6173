// This module checks a request in the input of `txn` or `watch -i` as its command would.
import type { CommandContext, DefinedCommand } from '../../command.js'
import type { ParsedArgs } from '../../command-line/arguments/parse.js'
import { keyArgsOf, looksLikePrefix } from '../../command-line/checks/key-checks.js'
import { checkLine } from '../../command-line/checks/line-checks.js'
import { readDeclaration } from '../../command-line/resolve-command.js'
import { checkNoKeys } from './no-keys.js'

export async function checkRequest(
  ctx: CommandContext,
  { name, command }: { readonly name: string; readonly command: DefinedCommand },
  parsed: ParsedArgs,
): Promise<void> {
  const { declaredArgs, ownFlags: flags } = readDeclaration(command.declareArgs)
  const line = { ...parsed, path: [name], command, declaredArgs, declaredFlags: flags, flags }
  checkLine(ctx, line)
  const keyArgs = keyArgsOf(line)
  if (keyArgs.end === undefined && looksLikePrefix(keyArgs.key))
    await checkNoKeys(ctx, { ...keyArgs, command: 'request', isUnchecked: true })
}
