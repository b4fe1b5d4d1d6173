// edit <key>: opens a value in the editor that the user has chosen, and stores what comes back,
// unless somebody else changed the key meanwhile. An edit that cannot be stored stays in its file.
import { isUtf8 } from 'node:buffer'
import { failureText, startChild } from '../framework/child.js'
import {
  bytes,
  type CommandContext,
  CommandError,
  defineCommand,
  UsageError,
} from '../framework/context.js'
import { carryOut } from '../framework/plans.js'
import { shellWord } from '../framework/printed-command.js'
import { kubectlLine } from '../output/decode.js'
import { shownText } from '../output/shown-text.js'
import { type Draft, newDraft } from './edit/draft.js'
import { jsonLayout, type Notation, notationOf } from './edit/notation.js'

export const editCommand = defineCommand({
  words: (command) =>
    command
      .argument('<key>')
      .option(
        '--decode',
        'show one-line JSON on several lines; it is stored on one line again',
        false,
      ),
  options({ decode }, args) {
    const [key, ...rest] = args
    if (key === undefined || rest.length > 0) throw new UsageError('edit needs one key')
    return { key, isDecoded: decode }
  },
  async run(ctx, options) {
    const { key: name, isDecoded } = options
    const key = bytes(name)
    const connection = await ctx.connect()
    const { kvs } = await connection.kv.range({ key }, ctx.commandBudget()())
    const [kv] = kvs
    if (kv === undefined) {
      throw new CommandError(`there is no key ${shownText(key)}; \`tsctl put\` makes one`, failed)
    }
    refuseWhatIsNoText(kv)
    const start = ctx.clock.now()
    await editValue(ctx, { key, value: kv.value, isDecoded }, async (value) => {
      if (value.equals(kv.value)) {
        await ctx.write('nothing to change\n')
        if (ctx.isWatched && ctx.clock.now() - start < typingMsMin) ctx.warn(waitHint)
        return
      }
      const lease = BigInt(kv.lease)
      const before = { value: kv.value, lease }
      const change = { key, before, expected: Number(kv.mod_revision), value, lease }
      const plan = {
        ...{ target: (await ctx.endpoints()).join(','), connection, ttlOf: undefined },
        isAboutValues: true,
        async *changes() {
          yield [change]
        },
      }
      await carryOut(ctx, plan, { dryRun: false, yes: false, leases: 'renew' })
    })
  },
})

/** Hands on what the editor made of a value. If that fails, the edit is kept in its file. */
export async function editValue<T>(
  ctx: CommandContext,
  { key, value, isDecoded }: { key: Buffer; value: Buffer; isDecoded: boolean },
  use: (edited: Buffer) => Promise<T>,
): Promise<T> {
  const notation = await notationOf(value)
  const isJson = isDecoded && notation?.name === 'JSON'
  const layout = isJson ? jsonLayout(value.toString()) : undefined
  const shown = layout === undefined ? value : Buffer.from(layout.shown)
  const draft = await newDraft(ctx, { key, value: shown, extension: notation?.extension })
  let used: T
  try {
    const text = await edited(ctx, draft, notation)
    const stored = layout === undefined ? text : Buffer.from(layout.stored(text.toString()))
    // What is kept is then what `tsctl put` would store.
    if (!stored.equals(value)) await draft.write(stored)
    used = await use(stored)
  } catch (error) {
    if (await draft.isChanged()) ctx.warn(`your edit is kept in ${draft.file}\n`)
    else await draft.remove()
    throw error
  }
  await draft.remove()
  return used
}

/** Nobody edits anything sooner. */
const typingMsMin = 1000

const waitHint =
  'The editor ended at once. If it has its own window, it needs a flag to wait: ' +
  'EDITOR="code --wait"\n'

const failed = { exitCode: 1 } as const

/** An editor would damage other bytes, and Kubernetes checks and converts what it stores. */
function refuseWhatIsNoText({ key, value }: { key: Buffer; value: Buffer }): void {
  const kubectl = kubectlLine({ key, value })
  if (kubectl !== undefined) {
    const problem = `${shownText(key)} is an object of Kubernetes`
    throw new CommandError(`${problem}, which the API server has to check: ${kubectl}`, failed)
  }
  if (isUtf8(value) && !value.includes(0)) return
  const way = '`tsctl put KEY < FILE` replaces it'
  throw new CommandError(`the value of ${shownText(key)} is not text; ${way}`, failed)
}

/** Until the value is in its notation again, or the user has had enough. */
async function edited(ctx: CommandContext, draft: Draft, notation: Notation | undefined) {
  const editor = editorOf(ctx)
  for (;;) {
    await runEditor(ctx, editor, draft.file)
    const value = await draft.read()
    const problem = (await draft.isChanged()) ? notation?.problemOf(value) : undefined
    if (notation === undefined || problem === undefined) return value
    const what = `this is not valid ${notation.name}, which the value was: ${problem}`
    if (ctx.isWatched) {
      ctx.warn(`${what}\n`)
      if (await ctx.confirm('Edit it again?')) continue
    }
    throw new CommandError(`nothing written: ${what}`, failed)
  }
}

/**
 * The editor that the user has chosen, as a line for the shell without the file: VISUAL and EDITOR
 * hold what one would type there (`code --wait`, `"/opt/my editor/bin/ed" -n`).
 */
function editorOf({ env, isWatched }: Pick<CommandContext, 'env' | 'isWatched'>): string {
  const chosen = [env.VISUAL, env.EDITOR].find((one) => one !== undefined && one.trim() !== '')
  if (chosen !== undefined) return chosen
  if (isWatched) return process.platform === 'win32' ? 'notepad' : 'vi'
  const problem = 'there is no terminal for an editor'
  throw new CommandError(
    `${problem}; set EDITOR to an editor that needs no terminal, or use \`tsctl put\``,
    {
      exitCode: 1,
    },
  )
}

async function runEditor(
  { env, onInterrupt }: Pick<CommandContext, 'env' | 'onInterrupt'>,
  editor: string,
  file: string,
): Promise<void> {
  const child = startChild([`${editor} ${shellWord(file)}`], env, { stdin: 'inherit', shell: true })
  // A Ctrl-C is a key like others for most editors, and they get it without us.
  const release = onInterrupt((signal) => {
    if (signal === 'SIGTERM') child.kill(signal)
  })
  const failure = failureText(await child.ending.finally(release))
  if (failure === undefined) return
  const problem = `nothing written: the editor \`${editor}\` failed`
  throw new CommandError(`${problem} (${failure})`, { exitCode: 1 })
}
