// `browse [key|prefix]` opens the terminal UI for viewing, editing and restoring keys and their
// history. Every change is previewed first and can be undone.

import { argToBytes, CommandError, defineCommand } from '../command.js'
import { bytesToArg } from '../command-line/arguments/argument.js'
import { fromFlag } from '../runtime/sources/sources.js'
import { UndoSummary } from '../ui/model/editing/undo-summary.js'
import { screenDeps } from '../ui/terminal/screen-deps.js'
import { withDistinctMessages } from './ui/distinct-messages.js'
import { openSessions, uiEncryptionConfigFlag, uiManagedFieldsFlag } from './ui/sessions.js'

export const browseCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('[key|prefix]', 'prefix')
      .option(...fromFlag)
      .option(...uiEncryptionConfigFlag)
      .option(...uiManagedFieldsFlag),
  options(flags, args) {
    const [path = ''] = args
    return { ...flags, path }
  },
  formats: 'any',
  async run(ctx, options) {
    if (!ctx.isInteractive) {
      const message = 'browse needs a terminal; in scripts use ls, get and find'
      throw new CommandError(message)
    }
    ctx.catchInterrupts()
    // The terminal UI occupies the screen, so messages for standard error, such as the command that
    // undoes a change, are collected and printed after it has closed.
    const deferredPrints: (() => void)[] = []
    const quietCtx = withDistinctMessages(ctx, (print) => deferredPrints.push(print))
    const undoSummary = new UndoSummary()
    const sessions = await openSessions(quietCtx, {
      ...options,
      canWrite: options.from === undefined,
      onUndoableWrite: (write) => undoSummary.add(write),
    })
    try {
      const { runTerminalUi } = await import('../ui/terminal/terminal-ui.js')
      await runTerminalUi({
        ...(await screenDeps(ctx)),
        sessions,
        registerLender(withTerminalReleased) {
          ctx.input.withTerminalReleased = withTerminalReleased
        },
        async edit({ key, value }, save) {
          const text = { key: argToBytes(key), value: argToBytes(value), isDecoded: false }
          const { editValue } = await import('./edit.js')
          return editValue(ctx, text, (edited) => save(bytesToArg(edited)))
        },
        async keepEdit({ key, value }) {
          const { createDraft } = await import('./edit/draft.js')
          const content = { key: argToBytes(key), value: argToBytes(value), extension: undefined }
          const { file } = await createDraft(ctx, content)
          ctx.warning(`your edit of ${key} was not written; it is kept in ${file}`)
        },
      })
    } finally {
      await sessions.close()
      for (const print of deferredPrints) print()
      for (const text of undoSummary.hints()) ctx.writeStderr(text)
    }
  },
})
