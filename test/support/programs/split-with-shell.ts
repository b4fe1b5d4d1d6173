// This module splits a printed command as a shell does when the user pastes it.
import { execFileSync } from 'node:child_process'

/** Returns the arguments of a line that begins with `tsctl`. */
export const splitWithShell = (line: string): string[] =>
  execFileSync('sh', ['-c', `tsctl() { printf '%s\\0' "$@"; }; ${line}`], { encoding: 'utf8' })
    .split('\0')
    .slice(0, -1)
