// This module tests whether an argument names a file.
import { existsSync, statSync } from 'node:fs'

/** An empty file and a pipe count, but a directory does not. */
export const namesFile = (path: string): boolean =>
  existsSync(path) && !statSync(path).isDirectory()
