// ui [key|prefix]: a page in the browser, served from this machine to this machine: keys by level,
// at every moment that is known, with their history; what takes the space; how the members are; who
// may do what. It changes nothing unless --write is given.
import { defineCommand, UsageError } from '../framework/context.js'
import { fromHelp, sourceWord } from '../framework/sources.js'
import { count, ValueError } from '../framework/values.js'
import { openBrowser } from './ui/browser.js'
import { type From, openDesks } from './ui/desk.js'
import { servePage } from './ui/http.js'

export const uiCommand = defineCommand({
  words: (command) =>
    command
      .argument('[key|prefix]')
      .option('--from <source>', fromHelp, (text): From => ({ word: sourceWord(text), text }))
      .option('--write', 'allow the page to change keys, always after a preview', false)
      .option('--port <int>', 'port of the page on 127.0.0.1; 0: a free one', port, 0)
      .option('--no-open', 'print the address and open no browser'),
  options(flags, args) {
    const [path = '', ...rest] = args
    if (rest.length > 0) throw new UsageError('ui takes one key or prefix')
    if (flags.write && flags.from !== undefined) {
      throw new UsageError('--write cannot be used with --from')
    }
    return { ...flags, path }
  },
  async run(ctx, options) {
    const { path, write: canWrite } = options
    ctx.catchInterrupts()
    const desks = await openDesks(ctx, { from: options.from, path, canWrite })
    const { page } = await import('../ui/web/assets.js')
    const served = await servePage(ctx, { desks, page, port: options.port })
    try {
      await ctx.write(`${served.address}\n`)
      // The browser takes a moment to come, and finds the answer to its first question.
      const { answers } = await desks.at(undefined)
      answers.start({ hasRows: true }).catch(() => undefined)
      if (ctx.isWatched) ctx.warn('Ctrl-C ends it. The address works on this machine alone.\n')
      if (!options.noOpen && ctx.isWatched) openBrowser(served.address, ctx.env)
      await new Promise<void>((resolve) => {
        if (ctx.signal.aborted) resolve()
        ctx.signal.addEventListener('abort', () => resolve())
      })
    } finally {
      await served.close()
      await desks.close()
    }
  },
})

function port(text: string): number {
  const number = count(text)
  if (number <= 65535) return number
  throw new ValueError('the largest port is 65535')
}
