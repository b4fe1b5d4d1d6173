// This module finds a flag that a space separates from its value, as in `--cacert= FILE` or
// `--cacert = FILE`. The value is then read as a command or as an argument. An empty value can be
// meant, so the finding only explains a line that has gone wrong.

export interface DetachedValue {
  /** The name of the flag, without dashes. */
  readonly name: string
  /** The index of the value in the arguments. The value is never printed: it may be a secret. */
  readonly index: number
}

/** `path` has the names of the command, which may follow an empty flag, and be abbreviated. */
export function findDetachedValues(
  argv: readonly string[],
  path: readonly string[] = [],
): DetachedValue[] {
  const args = argv.includes('--') ? argv.slice(0, argv.indexOf('--')) : argv
  return args.flatMap((arg, index) => {
    const before = args[index - 1] === '=' ? `${args[index - 2]}=` : args[index - 1]
    const name = /^--([\w-]+)=$/.exec(before ?? '')?.[1]
    const isValue = /^[^-]/.test(arg) && !path.some((command) => command.startsWith(arg))
    return name !== undefined && isValue ? { name, index } : []
  })
}

export const describeDetachedValue = ({ name }: DetachedValue): string =>
  `a space follows the = of --${name}, so the next argument is not its value; ` +
  `write --${name}=VALUE without spaces`
