// This module is the entry point of the single executable, which Bun compiles. It first tries the
// fast path, which runs the simplest commands directly, and loads the full CLI only if that does
// not complete the command. bin/tsctl.js does the same on Node.
import { ExitCode } from '../platform/process/exit-codes.js'
import { hasEnoughStack } from '../platform/process/stack-size.js'
import { startFastPath } from './fast-path/start.js'

/** The build defines this name. */
declare const BUILT_COMPILATION: string
declare const Bun: { write(descriptor: number, text: string): Promise<number> }

if (BUILT_COMPILATION === 'bytecode' || hasEnoughStack()) {
  void startFastPath(async (result) => (await import('./executable-cli.js')).start(result))
} else {
  const remedy = 'set `ulimit -s` to 1024 or more, or use the bytecode build'
  process.exitCode = ExitCode.failure
  // Loading the usual stream for standard error would overflow the stack.
  void Bun.write(2, `Error: the stack is too small; ${remedy}\n`)
}
