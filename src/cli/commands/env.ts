// env <prefix> -- command args...: runs a command with the keys below a prefix as its variables,
// and ends as the command ends.

import { knownPart } from '../../data/keyspace/level.js'
import { variablesOf } from '../../data/keyspace/variables.js'
import { runToEnd } from '../framework/child.js'
import { bytes, CommandError, defineCommand, UsageError } from '../framework/context.js'
import { fromHelp, separatorOf, sourceWord, withSource } from '../framework/sources.js'
export const envCommand = defineCommand({
  words: (command) =>
    command
      .argument('<prefix>')
      .argument('[-- command…]')
      .option('--from <source>', fromHelp, sourceWord)
      .option('--separator <string>', 'separator between names', '/'),
  options(flags, args) {
    const [prefix, ...command] = args
    if (prefix === undefined || command.length === 0) {
      throw new UsageError(
        'env needs a prefix and a command: tsctl env <prefix> -- command args...; ' +
          'tsctl export <prefix> --format env prints the variables',
      )
    }
    const level = { prefix: bytes(prefix), separator: separatorOf(flags.separator) }
    return { level, from: flags.from, command }
  },
  async run(ctx, options) {
    const { level, from, command } = options
    const variables = await withSource(ctx, from, async (source) => {
      const found = await variablesOf(source, knownPart(source, level))
      if (found.size > 0) return found
      // A program without its settings is not what anybody wants to start.
      const where = JSON.stringify(`${level.prefix}`)
      throw new CommandError(`no keys at or below ${where} in ${source.name}`, { exitCode: 1 })
    })
    await runToEnd(ctx, command, { ...ctx.env, ...Object.fromEntries(variables) })
  },
})
