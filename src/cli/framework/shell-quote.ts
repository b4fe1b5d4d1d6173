// shell-quote.ts: quotes an argument so that a shell reads it back unchanged. The page of
// `tsctl ui` uses this too, so it must not depend on Node.

/** Leaves the argument bare if no shell expands it. zsh expands a leading `=`. */
export function shellQuote(argument: string, shell: 'posix' | 'windows' = 'posix'): string {
  if (/^[\w./:@%+,-][\w./:@%+,=-]*$/.test(argument)) return argument
  return shell === 'windows' ? `"${argument}"` : `'${argument.replaceAll("'", "'\\''")}'`
}
