// This module finds the secrets on a command line. An argument may be in the wrong position, so it
// recognizes them by their form, and not by the flag that they belong to.

import { isPemText } from '../../../platform/pem-text.js'
import { findUrlLogins } from '../../../platform/user-info.js'
import { goQuote } from './argument.js'

/** The flags whose value may contain a password or a token. */
const secretFlags = [
  '--user',
  '--password',
  '--auth-jwt-token',
  '--new-user-password',
  '--dest-user',
  '--dest-password',
  '--password-command',
  '--proxy-url',
]

const flagOf = (arg: string): string => arg.split('=', 1)[0] ?? ''

/** Go's `flag` package accepts `-user` for `--user`, so people type that form too. */
const isSecretFlag = (arg: string): boolean =>
  arg.startsWith('-') &&
  secretFlags.includes(arg.startsWith('--') ? flagOf(arg) : `-${flagOf(arg)}`)

const hasSecretValue = (arg: string): boolean =>
  isSecretFlag(arg) && (flagOf(arg).endsWith('user') ? /:./s : /=./s).test(arg)

/**
 * Returns a process title that hides the arguments if they may contain a password, or undefined if
 * there is nothing to hide. Other users can see the arguments in the process list; etcdctl leaves
 * passwords visible there.
 */
export function titleWithoutSecrets(args: readonly string[]): string | undefined {
  // Besides the secret flags, detect `user add name:password`. The command name `user` may be
  // abbreviated to `us`.
  let isUserCommand = false
  let hasColon = false
  let hasSecret = false
  let mayBeFlag = true
  for (const arg of args) {
    hasSecret ||= isSecretFlag(arg) || isPemText(arg) || findUrlLogins(arg).length > 0
    isUserCommand ||= arg.startsWith('us')
    mayBeFlag &&= arg !== '--'
    hasColon ||= !(mayBeFlag && arg.startsWith('-')) && arg.includes(':')
  }
  return hasSecret || (isUserCommand && hasColon) ? 'tsctl (arguments hidden)' : undefined
}

/**
 * Removes the secrets of `args` from a text that may quote them. `--password=VALUE` is quoted if
 * the flag before it lacks its value, as with an empty shell variable.
 */
export function hideSecretArguments(text: string, args: readonly string[]): string {
  let result = shortenArguments(text, args.filter(isPemText))
  for (const arg of args) {
    if (hasSecretValue(arg)) result = replaceQuoted(result, arg, `${flagOf(arg)}=***`)
    for (const login of findUrlLogins(arg)) result = replaceQuoted(result, login, '')
  }
  return result
}

/**
 * Keeps only the start of each long argument that `text` quotes, whole or in part. It may be a
 * private key in the wrong position, and the text may go to a log.
 */
export function shortenArguments(text: string, args: readonly string[]): string {
  const parts = args.flatMap((arg) => [arg, flagOf(arg), arg.slice(arg.indexOf('=') + 1)])
  return parts
    .filter((part) => part.length > 80 || /\n./s.test(part))
    .reduce(
      (result, part) => replaceQuoted(result, part, `${startPattern.exec(part)?.[0]}...`),
      text,
    )
}

/** The match ends within the label of a PEM key, also if the text is on one line. */
const startPattern = /^-*[^\n]{0,22}/u

const replaceQuoted = (text: string, secret: string, shown: string): string =>
  text.replaceAll(secret, () => shown).replaceAll(goQuote(secret).slice(1, -1), () => shown)
