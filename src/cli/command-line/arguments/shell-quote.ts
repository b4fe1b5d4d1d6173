// This module quotes an argument so that a shell reads it back unchanged. Control characters are
// written as escapes, because a terminal would execute them and they could not be copied. The web
// UI uses this module too, so it must not depend on Node.

/** `posix` stands for sh, bash, zsh and fish, and `windows` for PowerShell. */
export type Shell = 'posix' | 'windows'

/** Returns `argument` unchanged if the shell gives none of its characters a meaning. */
export const shellQuote = (argument: string, shell: Shell = 'posix'): string =>
  shell === 'windows' ? quoteForPowerShell(argument) : quoteForPosix(argument)

function quoteForPosix(argument: string): string {
  // At the start, zsh expands `=command` and fish expands `%self`.
  if (/^[\w./:@+,-][\w./:@%+,=-]*$/.test(argument)) return argument
  if (argument === '') return "''"
  if (/(?!\n)[\p{Cc}\p{Cs}]/u.test(argument)) return quoteWithPrintf(argument)
  // fish interprets a backslash inside single quotes, so it stands outside, like a quote.
  return argument.replace(/['\\]|[^'\\]+/g, (text) =>
    /['\\]/.test(text) ? `\\${text}` : `'${text}'`,
  )
}

/** Lets printf decode the escapes, because sh and fish have no $'…'. */
function quoteWithPrintf(argument: string): string {
  // A command substitution drops trailing newlines, so they follow it.
  let end = argument.length
  while (argument[end - 1] === '\n') end--
  const format = argument.slice(0, end).replace(/^-|[\p{Cc}\p{Cs}'\\%]/gu, (character) =>
    bytesOf(character)
      .map((byte) => `\\${byte.toString(8).padStart(3, '0')}`)
      .join(''),
  )
  return `"$(printf '${format}')${argument.slice(end)}"`
}

/** An argument holds a byte that is not valid UTF-8 as U+DC00 + byte; see `argToBytes`. */
function bytesOf(character: string): number[] {
  const isRawByte = /[\udc80-\udcff]/u.test(character)
  return isRawByte ? [character.charCodeAt(0) - 0xdc00] : [...new TextEncoder().encode(character)]
}

/**
 * Uses double quotes and doubles those in the text, which cmd.exe reads in the same way. In single
 * quotes, cmd.exe would run what follows an `&`.
 */
function quoteForPowerShell(argument: string): string {
  // PowerShell splits `-a.b` and `-a:b`. For a script such as npm's tsctl.ps1, it also removes `--`
  // and reads `1kb` and `007` as numbers.
  if (/^([a-z_/][\w./:+=-]*|--?[a-z][\w-]*|[1-9]\d{0,8})$/i.test(argument)) return argument
  const escaped = argument
    .replaceAll('"', '""')
    .replace(/[`$\u201c-\u201e]/g, '`$&') // PowerShell also ends a string at typographic quotes.
    .replace(/\p{Cc}/gu, (character) => `$([char]${character.charCodeAt(0)})`)
  return `"${escaped}"`
}
