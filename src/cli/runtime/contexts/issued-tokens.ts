// This module remembers for which cluster and user `auth token` has printed a token.
//
// The user of a named context takes precedence over ETCDCTL_AUTH_JWT_TOKEN, so that a token is not
// sent to another cluster. A token that is on record for the context's cluster and user replaces
// the login. A record is an empty file in the state directory, whose name is a hash. If it is lost,
// commands only log in again.
import { createHash } from 'node:crypto'
import { existsSync } from 'node:fs'
import { readdir, rm, stat, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { parseProxyUrl } from '../../../connection/proxy/proxy-url.js'
import type { Files } from '../../../platform/files/files.js'
import { GeneralError } from '../../../platform/operating-error.js'
import type { Secret } from '../../../platform/secret.js'
import type { Environment } from '../../command.js'
import { stateDirectory } from '../../command-line/flags/contexts-location.js'
import type { GlobalOptions } from '../../command-line/flags/global-flags.js'
import { loginNameOf } from '../cluster/connect-options.js'

interface IssuedToken {
  readonly token: Secret
  /** The settings with which the user has logged in. */
  readonly options: GlobalOptions
}

/** Few tokens last longer than a week, so older records are removed. */
const recordAgeMaxMs = 7 * 24 * 60 * 60 * 1000

function recordPath({ token, options }: IssuedToken, env: Environment): string | undefined {
  const { endpoints, discoverySrv, discoverySrvName, tlsServerName } = options
  const cluster = [endpoints, discoverySrv, discoverySrvName, tlsServerName]
  // The same endpoints may be another cluster behind another proxy.
  const proxy = parseProxyUrl(options.proxyUrl)
  if (proxy !== undefined) cluster.push(proxy.name)
  const record = JSON.stringify([cluster, loginNameOf(options), token.reveal()])
  const hash = createHash('sha256').update(record)
  const folder = stateDirectory(env)
  return folder && path.join(folder, 'tokens', hash.digest('hex'))
}

export function isTokenOnRecord(issued: IssuedToken, env: Environment): boolean {
  const file = recordPath(issued, env)
  return file !== undefined && existsSync(file)
}

export async function recordToken(
  issued: IssuedToken,
  { env, wallMs, files }: { env: Environment; wallMs: number; files: Files },
): Promise<void> {
  const file = recordPath(issued, env)
  if (file === undefined) throw new GeneralError('neither HOME nor XDG_STATE_HOME is set')
  const folder = path.dirname(file)
  // A state directory that belongs to root would keep its user from saving undo data.
  const { findInheritedOwner, withOwner } = await import('../../../data/claim/owner.js')
  await withOwner(files, await findInheritedOwner(folder, files)).makeDir(folder)
  for (const name of await readdir(folder)) {
    const other = path.join(folder, name)
    // Another process may remove the same record.
    const { mtimeMs = wallMs } = (await stat(other).catch(() => undefined)) ?? {}
    if (wallMs - mtimeMs > recordAgeMaxMs) await rm(other, { force: true })
  }
  await writeFile(file, '')
}
