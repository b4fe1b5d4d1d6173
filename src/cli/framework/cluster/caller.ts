// This module finds out as which user of the cluster a command runs.

import type { CommandContext } from '../command.js'
import { loginNameOf } from './connect-options.js'

/** Returns the name of the user who runs the command, if the global flags show it. */
export function findCaller(
  { globals }: CommandContext,
  certificateUser: string | undefined,
): string | undefined {
  if (!globals.authJwtToken.isEmpty) return undefined
  return globals.user.isEmpty ? certificateUser : loginNameOf(globals)
}

/** Returns the common name in the client certificate, which etcd takes as the user's name. */
export async function readCertificateUser({
  globals,
  files,
}: CommandContext): Promise<string | undefined> {
  const { cert } = globals
  if (!cert) return undefined
  const { X509Certificate } = await import('node:crypto')
  try {
    const { CN } = new X509Certificate(await files.readFile(cert)).toLegacyObject().subject
    return typeof CN === 'string' ? CN : undefined
  } catch {
    // Connecting reports a certificate that cannot be read.
    return undefined
  }
}
