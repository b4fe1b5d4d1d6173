// This module is the entry point of the single executable, which Bun compiles. It first tries the
// fast path, which runs the simplest commands directly, and loads the full CLI only if that does
// not complete the command. bin/tsctl.js does the same on Node.
import { hasEnoughStack } from '../platform/process/stack-size.js'
import { startFastPath } from './fast-path/start.js'

/** The build defines this name. */
declare const BUILT_COMPILATION: string

if (BUILT_COMPILATION !== 'bytecode' && !hasEnoughStack()) {
  console.error(
    'Error: the stack is too small; set `ulimit -s` to 1024 or more, or use the bytecode build',
  )
  process.exit(1)
}

void startFastPath(async (result) => (await import('./executable-cli.js')).start(result))
