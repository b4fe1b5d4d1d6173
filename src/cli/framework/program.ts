// program.ts: the names that the tool goes by. A link with the name of one of etcd's own tools is
// that tool: help, errors, version and completion speak of it by that name, and etcdutl has words
// and a flag of its own.

import { parseGoDurationMs } from './flag-values.js'
import type { ArgsDeclarer } from './parse.js'

export type ProgramName = 'tsctl' | 'etcdctl' | 'etcdutl'

/** By the paths that the process was started with, of which any may be the link. */
export function programName(paths: readonly (string | undefined)[]): ProgramName {
  for (const path of paths) {
    const name = executableName(path)
    if (name === 'etcdctl' || name === 'etcdutl') return name
  }
  return 'tsctl'
}

/** Whether a path that the process was started with is that of etcd itself. */
export const isEtcd = (path: string | undefined): boolean => executableName(path) === 'etcd'

/** Without a regular expression, which would take a short command a third of a millisecond. */
function executableName(path = ''): string {
  const name = path.slice(Math.max(path.lastIndexOf('/'), path.lastIndexOf('\\')) + 1)
  if (name.endsWith('.js')) return name.slice(0, -3)
  return name.endsWith('.exe') ? name.slice(0, -4) : name
}

/** Declares the flags of every command beside the global ones. */
export const declareProgramFlags =
  (name: ProgramName): ArgsDeclarer =>
  (command) => {
    if (name !== 'etcdutl') return command
    const description = 'how long to wait for a data directory in use; 0: no limit'
    const option = command.createOption('--timeout <duration>', description)
    command.addOption(option.default(10_000, '10s').argParser(parseGoDurationMs))
    return command
  }
