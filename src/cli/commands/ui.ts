// `tsctl ui [key|prefix]` serves a web UI on localhost. The UI browses keys and their history at
// any known point in time, and shows space usage, member health and permissions. It is read-only
// unless --write is given.

import { defineCommand } from '../command.js'
import { parseSafeInt, ValueError } from '../command-line/arguments/flag-values.js'
import { waitForAbort } from '../runtime/process/interrupts.js'
import { fromFlag } from '../runtime/sources/sources.js'
import { openBrowser } from './ui/browser.js'
import { withDistinctMessages } from './ui/distinct-messages.js'
import { serveWebUi } from './ui/http.js'
import { openSessions, uiEncryptionConfigFlag, uiManagedFieldsFlag } from './ui/sessions.js'

export const uiCommand = defineCommand({
  printsData: true,
  declareArgs: (command) =>
    command
      .argument('[key|prefix]', 'prefix')
      .option(...fromFlag)
      .option('--write', 'allow editing keys in the web UI, always with a preview', false)
      .conflicts('write', ['from'])
      .option('--port <int>', 'port to listen on at 127.0.0.1; 0 picks a free port', parsePort, 0)
      .option('--no-open', 'print the URL without opening a browser')
      .option(...uiEncryptionConfigFlag)
      .option(...uiManagedFieldsFlag),
  options(flags, args) {
    const [path = ''] = args
    return { ...flags, path }
  },
  formats: 'any',
  async run(ctx, options) {
    ctx.catchInterrupts()
    const sessions = await openSessions(withDistinctMessages(ctx), {
      ...options,
      canWrite: options.write,
    })
    const { page } = await import('../ui/web/assets.js')
    const server = await serveWebUi(ctx, { sessions, page, port: options.port })
    try {
      await ctx.out.write(`${server.url}\n`)
      // While the browser is starting, prefetch the result of the web UI's first request. An error
      // is ignored here, because the web UI makes the same request.
      const { methods } = await sessions.get(undefined)
      methods.start({ includeRows: true }).catch(() => undefined)
      if (ctx.isInteractive) ctx.hint('press Ctrl-C to stop')
      if (!options.noOpen && ctx.isInteractive) openBrowser(server.createOneTimeUrl(), ctx.env)
      await waitForAbort(ctx.signal)
    } finally {
      await server.close()
      await sessions.close()
    }
  },
})

function parsePort(text: string): number {
  const value = parseSafeInt(text)
  if (value <= 65535) return value
  throw new ValueError('the port must be at most 65535')
}
