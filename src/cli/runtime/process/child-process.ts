// This module reports that a child process failed, in one of two ways. `describeChildFailure`
// returns Go's error text, for the commands that etcdctl also has. `throwIfFailed` exits with the
// code that a shell would use, for tsctl's own commands.

import { constants } from 'node:os'
import type { ChildExit } from '../../../platform/process/child-process.js'
import { quoteGoString } from '../../../protocol/etcd/quote.js'
import { CommandExit } from '../../command.js'

/** Throws a `CommandExit` with the exit code that a shell would report, unless that is 0. */
export function throwIfFailed(exit: ChildExit): void {
  if (exit.kind === 'signal') throw signalExitError(exit.signal)
  if (exit.kind === 'unstarted') {
    const exitCode = exit.error.code === 'ENOENT' ? 127 : 126
    throw new CommandExit(exitCode, {
      message: `cannot run ${exit.file}: ${describeChildFailure(exit)}`,
    })
  }
  if (exit.code !== 0) throw new CommandExit(exit.code)
}

/** Returns a silent error with the exit code that a shell reports after `signal`. */
export const signalExitError = (signal: NodeJS.Signals): CommandExit =>
  new CommandExit(128 + constants.signals[signal])

/** Describes a failure as Go's os/exec does, or returns undefined if the child succeeded. */
export function describeChildFailure(exit: ChildExit): string | undefined {
  if (exit.kind === 'unstarted') return describeSpawnError(exit.file, exit.error)
  if (exit.kind === 'signal') return `signal: ${goSignalNames[exit.signal] ?? exit.signal}`
  return exit.code === 0 ? undefined : `exit status ${exit.code}`
}

function describeSpawnError(file: string, { code, message }: NodeJS.ErrnoException): string {
  if (code === 'E2BIG') return `fork/exec ${file}: argument list too long`
  const isPath = file.includes('/')
  const reason = code === 'ENOENT' ? 'no such file or directory' : 'permission denied'
  if (code !== 'ENOENT' && code !== 'EACCES') return message
  if (isPath) return `fork/exec ${file}: ${reason}`
  return `exec: ${quoteGoString(file)}: executable file not found in $PATH`
}

const goSignalNames: Readonly<Record<string, string>> = {
  SIGABRT: 'aborted',
  SIGHUP: 'hangup',
  SIGINT: 'interrupt',
  SIGKILL: 'killed',
  SIGPIPE: 'broken pipe',
  SIGQUIT: 'quit',
  SIGSEGV: 'segmentation fault',
  SIGTERM: 'terminated',
}
