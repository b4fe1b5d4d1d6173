// This module finds the secrets on a command line. An argument may be in the wrong position, so it
// recognizes them by their form, and not by the flag that they belong to.

import { isPemText } from '../../../platform/pem-text.js'
import { findUrlLogins } from '../../../platform/user-info.js'
import { goQuote } from '../command.js'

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
  let result = text
  const replace = (secret: string, shown: string): void => {
    result = result.replaceAll(secret, shown).replaceAll(goQuote(secret).slice(1, -1), shown)
  }
  for (const arg of args) {
    if (hasSecretValue(arg)) replace(arg, `${flagOf(arg)}=***`)
    for (const login of findUrlLogins(arg)) replace(login, '')
  }
  return result
}
