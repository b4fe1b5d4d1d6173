// completion bash|zsh|fish|powershell: a script for the shell. While a person types, it asks what
// there is to offer: completion offers -- get --context prod '/ap*'
import { shellNames } from '../framework/completion-offers.js'
import { bash, fish, powershell, zsh } from '../framework/completion-scripts.js'
import { defineCommand, goQuote } from '../framework/context.js'
import type { Entry } from '../framework/find.js'
import { ParseError } from '../framework/parse.js'

const scripts = { bash, zsh, fish, powershell }

export const completionCommand = (table: readonly Entry[]) =>
  defineCommand({
    words: (command) => command.argument('<bash|zsh|fish|powershell>'),
    options(_flags: unknown, args, { program }) {
      const [word = '', ...words] = args
      if (word === 'offers' && words.length > 0) return { words }
      if (args.length !== 1) throw new ParseError(`accepts 1 arg(s), received ${args.length}`)
      const shell = shellNames.find((name) => name === word)
      if (shell !== undefined) return { shell }
      throw new ParseError(`invalid argument ${goQuote(word)} for "${program} completion"`)
    },
    async run(ctx, options) {
      if ('shell' in options) return ctx.write(scripts[options.shell](ctx.program))
      const { printOffers } = await import('./completion/typed.js')
      return printOffers(ctx, table, options.words)
    },
  })
