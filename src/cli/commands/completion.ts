// `completion bash|zsh|fish|powershell` prints a shell completion script. To get its candidates,
// the script calls the hidden subcommand `completion offers`; see `completion-scripts.ts`.

import { defineCommand, etcdctl, goQuote } from '../command.js'
import { ParseError } from '../command-line/arguments/parse.js'
import type { CommandEntry } from '../command-line/resolve-command.js'
import { bash, fish, powershell, zsh } from '../help/completion/completion-scripts.js'
import { shellNames } from '../help/completion/typed-line.js'

const scripts = { bash, zsh, fish, powershell }

const findShell = (text: string | undefined) => shellNames.find((name) => name === text)

export const createCompletionCommand = (registry: readonly CommandEntry[]) =>
  defineCommand({
    origin: etcdctl(),
    hasHiddenArgs: true,
    declareArgs: (command) => command.argument('<bash|zsh|fish|powershell>', shellNames),
    options(_flags: unknown, args, { program }) {
      const [firstArg = '', callerName, replacedText = ''] = args
      const caller = firstArg === 'offers' ? findShell(callerName) : undefined
      if (caller !== undefined) return { request: { shell: caller, replacedText } }
      if (args.length !== 1) throw new ParseError(`accepts 1 arg(s), received ${args.length}`)
      const shell = findShell(firstArg)
      if (shell !== undefined) return { shell }
      throw new ParseError(`invalid argument ${goQuote(firstArg)} for "${program} completion"`)
    },
    async run(ctx, options) {
      if ('shell' in options) return ctx.out.write(scripts[options.shell](ctx.program))
      const { printCandidates } = await import('./completion/candidates.js')
      return printCandidates(ctx, registry, options.request)
    },
  })
