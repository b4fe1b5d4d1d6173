// `env <prefix> -- command args...` runs a command with the keys under a prefix as environment
// variables, and exits with the command's exit code.

import { type EnvVariable, readEnvVariables } from '../../data/keyspace/export/env-variables.js'
import { coveredDirectory } from '../../data/keyspace/key-directory.js'
import { quoteGoString } from '../../protocol/etcd/quote.js'
import { CommandError, defineCommand, UsageError } from '../command.js'
import { separatorFlag } from '../command-line/flags/source-flag.js'
import { throwIfFailed } from '../runtime/process/child-process.js'
import { supervise } from '../runtime/process/supervisor.js'
import { folderPrefixFlag, parseFolder } from '../runtime/sources/folder-flags.js'
import { fromFlag, withSource } from '../runtime/sources/sources.js'

export const envCommand = defineCommand({
  printsData: true,
  declareArgs: (command) =>
    command
      .argument('<prefix>', 'prefix')
      .argument('[-- command…]', 'childCommand')
      .option(...fromFlag)
      .option('--only <names>', 'set only these variables, separated by commas', appendNames)
      .option(
        '--allow <names>',
        'let keys set these risky variables, such as HOME or HTTPS_PROXY',
        appendNames,
      )
      .conflicts('only', ['allow'], 'allows the variables that it names')
      .option(...folderPrefixFlag)
      .option(...separatorFlag),
  options(flags, args) {
    const [prefix, ...command] = args
    if (prefix === undefined || command.length === 0) {
      throw new UsageError(
        'env needs a prefix and a command: tsctl env <prefix> -- command args...; ' +
          'tsctl export <prefix> --format env prints the variables',
      )
    }
    const directory = parseFolder(prefix, flags)
    const spellings = parseNames('--only', flags.only)
    // Keys map to uppercase names, so the case does not matter when they are selected.
    const only = spellings?.map((name) => name.toUpperCase())
    const allowed = only ?? parseNames('--allow', flags.allow?.toUpperCase()) ?? []
    return { directory, from: flags.from, only, spellings, allowed, command }
  },
  formats: 'any',
  startsChildren: true,
  async run(ctx, options) {
    const { directory, from, only, spellings = [], allowed, command } = options
    const variables = await withSource(ctx, from, async (source) => {
      const covered = coveredDirectory(source, directory)
      const warn = (line: string): void => ctx.warning(line.trimEnd())
      const found = await readEnvVariables(source, covered, { only, allowed, warn })
      const location = `at or below ${JSON.stringify(`${directory.prefix}`)} in ${source.name}`
      // Fail rather than start the program without its configuration.
      if (found.length === 0) {
        const subject = only === undefined ? 'keys' : `keys for ${only.join(', ')}`
        throw new CommandError(`no ${subject} ${location}`)
      }
      const missing = only?.filter((name) => !found.some((each) => each.name === name)) ?? []
      if (missing.length > 0)
        ctx.mistake(`Warning: --only found no key for ${missing.join(', ')} ${location}`)
      return found
    })
    const env = Object.fromEntries(variables.map(({ name, value }) => [name, value]))
    for (const spelling of spellings) {
      const value = env[spelling.toUpperCase()]
      if (value !== undefined) env[spelling] = value
    }
    // A variable that --only names comes from a key or is unset, so no stale value takes its place.
    const named = new Set([...spellings, ...(only ?? [])])
    const inherited = Object.entries(ctx.env).filter(([name]) => !named.has(name))
    const childEnv = { ...Object.fromEntries(inherited), ...env }
    const exit = await supervise(ctx, command, childEnv, { stdin: ctx.input.forChild })
    if (exit.kind === 'unstarted' && exit.error.code === 'E2BIG') throw tooLargeError(variables)
    throwIfFailed(exit)
  },
})

/** Joins the values of a repeated flag. */
function appendNames(text: string, previous: string | undefined): string {
  return previous === undefined ? text : `${previous},${text}`
}

function parseNames(flag: string, text: string | undefined): string[] | undefined {
  if (text === undefined) return undefined
  const names = text.split(',').map((name) => name.trim())
  if (!names.every((name) => /^\w+$/.test(name))) {
    throw new UsageError(`${flag} needs variable names, such as ${flag} HOME,DB_HOST`)
  }
  return names
}

/** Systems limit each variable or their sum, so the error names the largest. */
function tooLargeError(variables: readonly EnvVariable[]): CommandError {
  const sizeOf = ({ value }: EnvVariable): number => Buffer.byteLength(value)
  const largest = variables.reduce((one, other) => (sizeOf(other) > sizeOf(one) ? other : one))
  const message =
    `the variables are too large for this system; the largest is ${largest.name}, with ` +
    `${sizeOf(largest)} bytes from ${quoteGoString(largest.key)}: use --only to leave it out`
  return new CommandError(message)
}
