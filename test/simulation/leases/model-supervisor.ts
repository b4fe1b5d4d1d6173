// This module replaces `supervisor.ts` in the lease simulation, where a real child process would
// not follow the virtual clock. Its job prints when it starts and when it is terminated, and ends
// by itself with exit code 0 after the number of milliseconds that is its argument.
import type { supervise as realSupervise } from '../../../src/cli/runtime/process/supervisor.js'

export const defaultGraceMs = 2000

export const supervise: typeof realSupervise = (ctx, [, durationMs], _env, { termination }) =>
  new Promise((resolve) => {
    ctx.warning('job started')
    ctx.clock.after(Number(durationMs), () => resolve({ kind: 'exit', code: 0 }))
    void termination?.then(() => {
      ctx.warning('job terminated')
      resolve({ kind: 'signal', signal: 'SIGTERM' })
    })
  })

/** No simulated watch has a command, but the bundle includes the module that would run it. */
export class Supervisor {}
