// This module explains the arguments of `put` that were probably meant differently.
import { isRegularFile } from '../../../platform/files/small-file.js'
import { type CommandContext, goQuote } from '../../framework/command.js'
import { showsHints } from '../../framework/hints/shows-hints.js'

/** Runs `put`, with a warning before it or a hint after it. --strict fails before it. */
export async function withHints(
  ctx: CommandContext,
  { value = '', ignoredArgs }: { value: string | undefined; ignoredArgs: readonly string[] },
  put: () => Promise<void>,
): Promise<void> {
  if (ignoredArgs.length > 0 && ctx.stderr.isTTY) {
    const advice = ignoredArgs.some((arg) => arg.startsWith('--'))
      ? 'flags must come before the `--`'
      : 'a value with spaces needs quotes'
    ctx.mistake(`extra arguments ignored: ${ignoredArgs.join(' ')}; ${advice}`)
  }
  if (ctx.isStrict) await explainFileValue(ctx, value)
  await put()
  if (!ctx.isStrict && showsHints(ctx)) await explainFileValue(ctx, value)
}

/** Other tools read standard input for the value `-`, and a file for `@FILE`. */
export async function explainFileValue(ctx: CommandContext, value: string): Promise<void> {
  if (!/^(-$|@)/.test(value)) return
  const file = /^@?-$/.test(value) ? undefined : value.slice(1)
  if (file !== undefined && !isRegularFile(file)) return
  const { quoteForLocalShell } = await import('../../framework/hints/suggested-command.js')
  const advice =
    file === undefined
      ? 'to store standard input, such as `< FILE`, leave the value out'
      : `to store the file, replace the value with \`< ${quoteForLocalShell(file)}\``
  const outcome = ctx.isStrict ? 'would be stored' : 'was stored'
  ctx.mistake(`the text ${goQuote(value)} ${outcome}; ${advice}`, { kind: 'hint' })
}
