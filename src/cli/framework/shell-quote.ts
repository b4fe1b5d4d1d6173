// This module quotes an argument so that a shell reads it back unchanged. The web UI uses it too,
// so it must not depend on Node.

/**
 * Quotes `argument` unless no shell would expand it. A leading `=` is quoted because zsh expands
 * it.
 */
export function shellQuote(argument: string, shell: 'posix' | 'windows' = 'posix'): string {
  if (/^[\w./:@%+,-][\w./:@%+,=-]*$/.test(argument)) return argument
  return shell === 'windows' ? `"${argument}"` : `'${argument.replaceAll("'", "'\\''")}'`
}
