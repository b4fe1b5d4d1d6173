// This module runs a `credential_process` as botocore does. The SDK's provider uses a shell, which
// would interpret `&` or `$` in an argument.
import path from 'node:path'
import { GeneralError } from '../../platform/operating-error.js'
import { captureOutput } from '../../platform/process/child-process.js'
import type { Clock } from '../../platform/time/clock.js'
import { type Credentials, createCredentials } from './credentials.js'
import type { Env } from './profile.js'

interface ProcessDeps {
  readonly env: Env
  readonly clock: Clock
}

/** Returns whether an operator, a variable or `~` reaches a program that is not a shell. */
const seemsToNeedShell = (args: readonly string[]): boolean =>
  args[1] !== '-c' && args.some((arg) => /^([|&<>~]|\d>)|[$`]|;$/.test(arg))

export async function runCredentialProcess(
  command: string,
  deps: ProcessDeps,
): Promise<Credentials> {
  const split = path.sep === '\\' ? splitWindowsCommand : splitPosixCommand
  const args = split(command)
  // The errors below name the program, which here could be the value of a variable.
  if (/^(\w+=|[~$])/.test(args[0] ?? ''))
    throw new GeneralError(
      'the command begins with a variable or ~, which needs a shell: use sh -c',
    )
  try {
    return await runProcess(args, deps)
  } catch (cause) {
    if (!(cause instanceof Error) || !seemsToNeedShell(args)) throw cause
    const advice = 'the command runs without a shell: if it needs one, use sh -c'
    throw new GeneralError(`${cause.message}; ${advice}`, { cause })
  }
}

async function runProcess(
  args: readonly string[],
  { env, clock }: ProcessDeps,
): Promise<Credentials> {
  const { hasSucceeded, stdout, stderr } = await captureOutput(args, env)
  if (!hasSucceeded) throw new GeneralError(stderr.trim() || `${args[0]} failed without a message`)
  const { Version, AccessKeyId, SecretAccessKey, SessionToken, Expiration } = parseOutput(stdout)
  if (Version !== 1) throw new GeneralError('its output does not have "Version": 1')
  if (typeof AccessKeyId !== 'string' || typeof SecretAccessKey !== 'string')
    throw new GeneralError('its output lacks AccessKeyId or SecretAccessKey')
  const expiration = Expiration ? new Date(`${Expiration}`) : undefined
  if (expiration !== undefined && expiration.getTime() < clock.wall())
    throw new GeneralError('its credentials have expired')
  return createCredentials({
    accessKeyId: AccessKeyId,
    secretAccessKey: SecretAccessKey,
    sessionToken: SessionToken ? `${SessionToken}` : undefined,
    expiration,
  })
}

function parseOutput(stdout: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(stdout.trim()))
  } catch {
    // The parser's message would quote the output, which may contain a secret.
    throw new GeneralError('its output is not JSON')
  }
}

function matchArguments(command: string, pattern: RegExp): string[] {
  if (command.replaceAll(pattern, '').trim() === '') return command.match(pattern) ?? []
  throw new GeneralError('the command has an unclosed quote or ends with a backslash')
}

/** Follows Python's `shlex.split`. */
export const splitPosixCommand = (command: string): string[] =>
  matchArguments(command, /(?:[^ \t\r\n'"\\]|\\.|'[^']*'|"(?:[^"\\]|\\.)*")+/gs).map((arg) =>
    arg.replaceAll(/\\.|'[^']*'|"(?:[^"\\]|\\.)*"/gs, (part) => {
      if (part.startsWith('\\')) return part.slice(1)
      const text = part.slice(1, -1)
      return part.startsWith('"') ? text.replaceAll(/\\(["\\])/g, '$1') : text
    }),
  )

/** Follows the C runtime of Windows, in which backslashes are special only before a quote. */
export const splitWindowsCommand = (command: string): string[] =>
  matchArguments(command, /(?:\\[\\"]|[^ \t"]|"(?:\\[\\"]|\\(?![\\"])|[^"\\])*")+/g).map((arg) =>
    arg.replaceAll(/(\\*)"/g, (_, { length }: string) => {
      return '\\'.repeat(Math.floor(length / 2)) + (length % 2 === 1 ? '"' : '')
    }),
  )
