// This module finds an installed program without starting it, which can take half a second.
import { existsSync } from 'node:fs'
import path from 'node:path'

const extension = process.platform === 'win32' ? '.exe' : ''

/** Returns the path of the first of these programs that is on the PATH. */
export function findProgram(...names: readonly string[]): string | undefined {
  const folders = (process.env.PATH ?? '').split(path.delimiter)
  return names
    .flatMap((name) => folders.map((folder) => path.join(folder, name + extension)))
    .find((file) => existsSync(file))
}
