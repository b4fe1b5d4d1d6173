// This module determines the name under which the CLI was invoked. When the CLI is run through a
// link named etcdctl or etcdutl, it acts as that program: help, errors, version and completion use
// that name. As etcdutl, it also has different commands and an extra flag. As etcd, it runs the
// server.

export type ProgramName = 'tsctl' | 'etcdctl' | 'etcdutl' | 'etcd'

/**
 * Returns the program name. `paths` are the script path and argv0 of the process, either of which
 * may be such a link.
 */
export function programName(paths: readonly (string | undefined)[]): ProgramName {
  for (const path of paths) {
    const name = executableName(path)
    if (name === 'etcdctl' || name === 'etcdutl' || name === 'etcd') return name
  }
  return 'tsctl'
}

/**
 * Returns the file name without .js or .exe. It avoids a regular expression, which would add about
 * 0.3 ms to startup.
 */
function executableName(path = ''): string {
  const name = path.slice(Math.max(path.lastIndexOf('/'), path.lastIndexOf('\\')) + 1)
  if (name.endsWith('.js')) return name.slice(0, -3)
  return name.endsWith('.exe') ? name.slice(0, -4) : name
}

export type Environment = Readonly<Record<string, string | undefined>>
