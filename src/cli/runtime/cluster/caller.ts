// This module finds out as which user of the cluster a command runs.

import type { X509Certificate } from 'node:crypto'
import type { CommandContext } from '../../command.js'
import { UsageError } from '../../errors.js'
import { loginNameOf, userNameOf } from './connect-options.js'

/** Returns the name of the user who runs the command, if the global flags show it. */
export function findCaller(
  ctx: CommandContext,
  certificateUser: string | undefined,
): string | undefined {
  const { globals } = ctx
  if (!globals.authJwtToken.isEmpty) return undefined
  return globals.user.isEmpty || ctx.isPasswordMissing() ? certificateUser : loginNameOf(globals)
}

/**
 * Returns the user's name for the diagnosis of a request, or '' if there is none. A command whose
 * password is empty does not log in, so it runs as the user of its certificate.
 */
export async function findDiagnosedUser(ctx: CommandContext): Promise<string> {
  return ctx.isPasswordMissing()
    ? ((await readCertificateUser(ctx)) ?? '')
    : userNameOf(ctx.globals)
}

/** Throws if a command that has a user, but no password, would run as another user. */
export async function refuseOtherCaller(globals: CommandContext['globals']): Promise<void> {
  const user = userNameOf(globals)
  const certificateUser = await readCertificateUser({ globals })
  if (certificateUser === undefined || certificateUser === user) return
  throw new UsageError(
    `the password of user ${user} is missing or empty, so the command would run as the user of ` +
      'the client certificate; give the password, or name no user',
  )
}

type Globals = Pick<CommandContext, 'globals'>

/** Returns the common name in the client certificate, which etcd takes as the user's name. */
export async function readCertificateUser(ctx: Globals): Promise<string | undefined> {
  const [certificate] = await readClientCertificates(ctx)
  const name: unknown = certificate?.toLegacyObject().subject?.CN
  return typeof name === 'string' ? name : undefined
}

/** Returns the certificates of --cert, or none if they cannot be read, which connecting reports. */
export async function readClientCertificates({
  globals: { cert },
}: Globals): Promise<X509Certificate[]> {
  if (!cert) return []
  const { readCertificates } = await import('../../../connection/tls.js')
  return readCertificates(cert).catch(() => [])
}

/** The options of a lookup that only improves a message. */
export const lookupOptions = { deadlineMs: 1000 }
