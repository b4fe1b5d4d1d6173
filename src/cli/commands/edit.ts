// `edit <key>` opens a value in the user's editor and stores the result, unless the key was
// modified concurrently. An edit that cannot be stored is kept in its temporary file.

import { planChange } from '../../data/keyspace/plans/plan.js'
import { indentForEditing } from '../../data/values/json-layout.js'
import { startChild } from '../../platform/process/child-process.js'
import { toRevisionNumber } from '../../protocol/etcd/revision-number.js'
import { argToBytes, type CommandContext, CommandError, defineCommand } from '../command.js'
import { shellQuote } from '../command-line/arguments/shell-quote.js'
import { requireOneArg } from '../command-line/arguments/text-argument.js'
import { displayText } from '../output/text/display-text.js'
import { executePlan } from '../runtime/plans/execute-plan.js'
import { describeChildFailure } from '../runtime/process/child-process.js'
import { openDestination } from '../runtime/sources/destination.js'
import { createDraft, type Draft } from './edit/draft.js'
import { requireEditable } from './edit/editable.js'
import { detectSyntax, type ValueSyntax } from './edit/value-syntax.js'

export const editCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('<key>', 'key')
      .option(
        '--decode',
        'pretty-print single-line JSON for editing, and store it on one line again',
        false,
      ),
  options({ decode }, args) {
    return { key: requireOneArg(args, 'edit needs one key'), isDecoded: decode }
  },
  formats: 'any',
  startsChildren: true,
  async run(ctx, options) {
    const { key: name, isDecoded } = options
    const key = argToBytes(name)
    const destination = await openDestination(ctx)
    const { kvs } = await destination.connection.kv.range({ key }, ctx.commandTimeout())
    const [kv] = kvs
    if (kv === undefined) {
      throw new CommandError(`there is no key ${displayText(key)}; create it with \`tsctl put\``)
    }
    requireEditable(kv)
    const modRevision = toRevisionNumber(kv.mod_revision)
    const startMs = ctx.clock.now()
    await editValue(ctx, { key, value: kv.value, isDecoded }, async (value) => {
      if (value.equals(kv.value)) {
        await ctx.out.write('nothing to change\n')
        if (ctx.isInteractive && ctx.clock.now() - startMs < editDurationMsMin) ctx.hint(waitHint)
        return
      }
      const lease = BigInt(kv.lease)
      const before = { value: kv.value, lease, modRevision }
      // The user named this key, so it is written even if it has a lease, and stays on that lease.
      const rules = { prune: false, onlyNew: false, leases: 'keep' } as const
      const change = planChange({ key, before, after: { value, lease } }, rules)
      const plan = {
        destination,
        fetchLeaseTtl: undefined,
        async *changes() {
          yield [change]
        },
      }
      // Without `fetchLeaseTtl`, 'renew' grants no lease. 'keep' would need a source to verify.
      await executePlan(ctx, plan, { dryRun: false, yes: false, leases: 'renew' })
    })
  },
})

/**
 * Opens a value in the editor and passes the result to `save`. If editing or saving fails, a
 * modified value is kept in its temporary file. With `isDecoded` (--decode), single-line JSON is
 * pretty-printed for editing and saved on one line again.
 */
export async function editValue<T>(
  ctx: CommandContext,
  { key, value, isDecoded }: { key: Buffer; value: Buffer; isDecoded: boolean },
  save: (editedValue: Buffer) => Promise<T>,
): Promise<T> {
  const syntax = await detectSyntax(value)
  const layout = isDecoded ? indentForEditing(value.toString()) : undefined
  const initialContent = layout === undefined ? value : Buffer.from(layout.text)
  const draft = await createDraft(ctx, { key, value: initialContent, extension: syntax?.extension })
  let result: T
  try {
    const text = await editUntilValid(ctx, draft, syntax)
    const newValue = layout === undefined ? text : Buffer.from(layout.toStored(text.toString()))
    // Update the file, so that if it is kept, it holds exactly what `tsctl put` should store.
    if (!newValue.equals(value)) await draft.write(newValue)
    result = await save(newValue)
  } catch (error) {
    if (await draft.isChanged()) ctx.hint(`your edit is saved in ${draft.file}`)
    else await draft.remove()
    throw error
  }
  await draft.remove()
  return result
}

/**
 * The shortest plausible duration of an edit. An editor command that exits sooner has probably
 * opened its own window and returned without waiting for the user.
 */
const editDurationMsMin = 1000

const waitHint =
  'the editor exited immediately; if it opens its own window, it needs a flag to wait, as in ' +
  'EDITOR="code --wait"'

/**
 * Runs the editor repeatedly until the value has valid syntax. After a syntax error, it throws
 * unless an interactive user chooses to edit again.
 */
async function editUntilValid(ctx: CommandContext, draft: Draft, syntax: ValueSyntax | undefined) {
  const editor = resolveEditorCommand(ctx)
  for (;;) {
    await runEditor(ctx, editor, draft.file)
    const value = await draft.read()
    const syntaxError = (await draft.isChanged()) ? syntax?.findError(value) : undefined
    if (syntax === undefined || syntaxError === undefined) return value
    const message = `the value is no longer valid ${syntax.name}: ${syntaxError}`
    if (ctx.isInteractive) {
      ctx.writeStderr(`${message}\n`)
      if (await ctx.input.confirm('Edit it again?')) continue
    }
    throw new CommandError(`nothing written: ${message}`)
  }
}

/**
 * Returns the user's editor as a shell command without the file name. VISUAL and EDITOR may contain
 * arguments and quotes: `code --wait`, `"/opt/my editor/bin/ed" -n`.
 */
function resolveEditorCommand({
  env,
  isInteractive,
}: Pick<CommandContext, 'env' | 'isInteractive'>): string {
  const configuredEditor = [env.VISUAL, env.EDITOR].find(
    (command) => command !== undefined && command.trim() !== '',
  )
  if (configuredEditor !== undefined) return configuredEditor
  if (isInteractive) return process.platform === 'win32' ? 'notepad' : 'vi'
  const message = 'there is no terminal for an editor'
  throw new CommandError(
    `${message}; set EDITOR to an editor that needs no terminal, or use \`tsctl put\``,
  )
}

async function runEditor(
  { env, onInterrupt }: Pick<CommandContext, 'env' | 'onInterrupt'>,
  editor: string,
  file: string,
): Promise<void> {
  // On Windows the editor is started by cmd.exe, not by PowerShell, and a path contains no quote.
  const quotedFile = process.platform === 'win32' ? `"${file}"` : shellQuote(file)
  const child = startChild([`${editor} ${quotedFile}`], env, {
    stdin: 'inherit',
    shell: true,
  })
  // Do not forward SIGINT: the editor receives Ctrl-C directly, and most editors treat it as an
  // ordinary key.
  const stopCatching = onInterrupt((signal) => {
    if (signal === 'SIGTERM') child.kill(signal)
  })
  const failure = describeChildFailure(await child.exited.finally(stopCatching))
  if (failure === undefined) return
  const message = `nothing written: the editor \`${editor}\` failed`
  throw new CommandError(`${message} (${failure})`)
}
