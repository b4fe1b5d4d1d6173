// This module quotes an argument so that a shell reads it back unchanged. The web UI uses it too,
// so it must not depend on Node.

/**
 * Returns `argument` unchanged if it contains only characters that are safe in every shell, and
 * quotes it otherwise. An argument that starts with `=` is quoted because zsh would expand it.
 */
export function shellQuote(argument: string, shell: 'posix' | 'windows' = 'posix'): string {
  if (/^[\w./:@%+,-][\w./:@%+,=-]*$/.test(argument)) return argument
  return shell === 'windows' ? `"${argument}"` : `'${argument.replaceAll("'", "'\\''")}'`
}
