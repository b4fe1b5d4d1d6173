// This module takes Linux's locks on Node, which has no call for them. A flock(2) lock belongs to
// the open file, so flock(1) can take it on a descriptor of this process, and it outlasts that
// program. The single executable uses lock-calls-bun.ts.
import type { LockCalls } from './file-locks.js'

export const lockCalls: LockCalls = {
  startsProcess: true,
  async flock(descriptor, kind) {
    const { spawn } = await import('node:child_process')
    // BusyBox has only these options, and so no exit code of its own for a conflict.
    const child = spawn('flock', ['-n', kind === 'shared' ? '-s' : '-x', '3'], {
      env: { PATH: process.env.PATH },
      stdio: ['ignore', 'ignore', 'pipe', descriptor],
    })
    return new Promise((resolve, reject) => {
      let hasPrinted = false
      child.on('error', reject)
      child.stderr?.on('data', () => {
        hasPrinted = true
      })
      // BusyBox exits with 1 after every error, but only a conflict is silent.
      child.on('close', (code) => {
        if (code === 0) resolve('held')
        else resolve(code === 1 && !hasPrinted ? 'busy' : 'unsupported')
      })
    })
  },
  lockByte: async () => 'unsupported',
}
