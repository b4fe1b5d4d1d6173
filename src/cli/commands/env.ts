// `env <prefix> -- command args...` runs a command with the keys under a prefix as environment
// variables, and exits with the command's exit code.

import { readEnvVariables } from '../../data/keyspace/env-variables.js'
import { coveredDirectory } from '../../data/keyspace/key-directory.js'
import { runInForeground } from '../framework/child-process.js'
import { argToBytes, CommandError, defineCommand, UsageError } from '../framework/command.js'
import { fromFlagHelp, parseSeparator, parseSourceFlag, withSource } from '../framework/sources.js'
export const envCommand = defineCommand({
  declareArgs: (command) =>
    command
      .argument('<prefix>')
      .argument('[-- command…]')
      .option('--from <source>', fromFlagHelp, parseSourceFlag)
      .option('--separator <string>', 'separator between key path segments', '/'),
  options(flags, args) {
    const [prefix, ...command] = args
    if (prefix === undefined || command.length === 0) {
      throw new UsageError(
        'env needs a prefix and a command: tsctl env <prefix> -- command args...; ' +
          'tsctl export <prefix> --format env prints the variables',
      )
    }
    const directory = { prefix: argToBytes(prefix), separator: parseSeparator(flags.separator) }
    return { directory, from: flags.from, command }
  },
  async run(ctx, options) {
    const { directory, from, command } = options
    const variables = await withSource(ctx, from, async (source) => {
      const keyVariables = await readEnvVariables(source, coveredDirectory(source, directory))
      if (keyVariables.size > 0) return keyVariables
      // Fail rather than start the program without its configuration.
      const quotedPrefix = JSON.stringify(`${directory.prefix}`)
      throw new CommandError(`no keys at or below ${quotedPrefix} in ${source.name}`, {
        exitCode: 1,
      })
    })
    await runInForeground(ctx, command, { ...ctx.env, ...Object.fromEntries(variables) })
  },
})
