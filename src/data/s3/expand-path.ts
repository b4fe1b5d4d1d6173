// This module expands the path of an AWS file as botocore does, with Python's `expandvars` and
// `expanduser`. A service unit or a container's manifest passes `$HOME` and `~` on unexpanded.
import path from 'node:path'
import { getHomeDir } from '@smithy/core/config'
import type { Files } from '../../platform/files/files.js'

interface PathDeps {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly files: Pick<Files, 'readFile'>
}

const isWindows = path.sep === '\\'
const variablePattern = isWindows ? /\$\w+|\$\{[^}]*\}|%[^%]+%/g : /\$\w+|\$\{[^}]*\}/g
const homePattern = isWindows ? /^~([^/\\]*)(.*)$/s : /^~([^/]*)(.*)$/s

/** An unknown variable or user stays as it is written. */
export async function expandPath(file: string, deps: PathDeps): Promise<string> {
  const expanded = file.replaceAll(
    variablePattern,
    (reference) => deps.env[reference.replaceAll(/[${}%]/g, '')] ?? reference,
  )
  const [, user, rest = ''] = homePattern.exec(expanded) ?? []
  const home = user === undefined ? undefined : await findHome(user, deps)
  return home === undefined ? expanded : path.join(home, rest)
}

async function findHome(user: string, { env, files }: PathDeps): Promise<string | undefined> {
  if (user === '') return env.HOME || env.USERPROFILE || getHomeDir()
  // Node cannot look up another user.
  const accounts = `${await files.readFile('/etc/passwd').catch(() => '')}`.split('\n')
  return accounts.find((line) => line.startsWith(`${user}:`))?.split(':')[5]
}
