// This module checks whether this machine can run the step `wine`.
import { spawnSync } from 'node:child_process'

/** The programs that scripts/check/wine.mjs starts. */
const programs = ['wine', 'wineserver', 'x86_64-w64-mingw32-ld']

/** Returns what is missing, or undefined if Wine and the linker for Windows work. */
export function findWineProblem() {
  const fails = (program) => spawnSync(program, ['--version'], { stdio: 'ignore' }).status !== 0
  const missing = programs.find(fails)
  return missing && `${missing} is not installed`
}
