// This module starts every program that runs on the user's behalf, in the same way on both
// runtimes. It uses cross-spawn, because on Windows Node cannot run a batch file such as npm.cmd.
import type { ChildProcess, SpawnOptions } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import crossSpawn from 'cross-spawn'
import { inheritance } from './inheritance.js'

/** Like `spawn` of Node, it throws some errors, such as E2BIG, and emits the others. */
export function spawn(file: string, args: readonly string[], options: SpawnOptions): ChildProcess {
  // The runtime resets all signals for a child, so a shell has to ignore SIGHUP again. It is not
  // used for a missing program, which must fail with the usual error.
  if (inheritance().ignoresHangup && (options.shell || isRunnable(file, options)))
    return spawnThroughShell('trap "" HUP; ', [file, ...args], options)
  try {
    return crossSpawn(file, args, options)
  } catch (error) {
    // Node on Linux passes a script without `#!` to the shell itself, as shells do. Bun does not.
    if ((error as NodeJS.ErrnoException).code !== 'ENOEXEC') throw error
    return spawnThroughShell('', [file, ...args], options)
  }
}

/** The shell replaces itself with the program, which so keeps the process ID. */
function spawnThroughShell(
  prelude: string,
  argv: readonly string[],
  { shell, ...options }: SpawnOptions,
): ChildProcess {
  const args = shell ? [prelude + argv.join(' ')] : [`${prelude}exec "$@"`, 'sh', ...argv]
  return crossSpawn('/bin/sh', ['-c', ...args], options)
}

function isRunnable(file: string, { env }: SpawnOptions): boolean {
  const folders = file.includes('/') ? [''] : (env?.PATH ?? '/usr/bin:/bin').split(':')
  return folders.some((folder) => {
    const candidate = folder === '' ? file : path.join(folder, file)
    try {
      fs.accessSync(candidate, fs.constants.X_OK)
      return fs.statSync(candidate).isFile()
    } catch {
      return false
    }
  })
}
