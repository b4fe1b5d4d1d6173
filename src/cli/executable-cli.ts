// This module runs the full CLI in the single executable, which is built with Bun. It only tunes
// the runtime. What differs from Node is in the files of platform/ and protocol/ that end in -bun.

import { runProcess } from './main.js'
import type { Io } from './runtime/streams/io.js'

declare const Bun: { readonly unsafe: { setJITPolicy(scale: number): void } }

/** A command that runs longer than this benefits from JIT compilation. */
const jitDelayMs = 100

/** Runs the command line of this process with the full CLI, and exits. */
export function start(fastPathResult?: Io['fastPathResult']): Promise<void> {
  // The bytecode build has a policy that holds back JIT compilation, because short commands do not
  // benefit from it. A build that is compiled ahead of time has no JIT, and ignores the call.
  setTimeout(() => Bun.unsafe.setJITPolicy(1), jitDelayMs).unref()
  return runProcess({ fastPathResult })
}
