// auth-tokens.ts: the kind of token that a member was told to use, with the keys that it needs.

import type { Files } from '../platform/files.js'
import { normalizePem } from '../protocol/grpc/tls/pem.js'
import { JwtTokens } from '../storage/auth/jwt.js'
import { SimpleTokens, TokenError, type TokenProvider } from '../storage/auth/token.js'
import { ConfigError, type ServerConfig } from './config.js'
import type { Platform } from './platform.js'

/** @throws ConfigError */
export async function newTokens(
  { authToken, authTokenTtlSeconds }: ServerConfig,
  { files, clock, random }: Platform,
): Promise<TokenProvider> {
  if (authToken.kind === 'simple') return new SimpleTokens({ clock, random }, authTokenTtlSeconds)
  const { signMethod, ttlMs, publicKeyFile, privateKeyFile } = authToken
  try {
    return new JwtTokens(
      {
        signMethod,
        ttlMs,
        ...(publicKeyFile && { publicKey: await readKey(publicKeyFile, { signMethod, files }) }),
        ...(privateKeyFile && { privateKey: await readKey(privateKeyFile, { signMethod, files }) }),
      },
      clock,
    )
  } catch (error) {
    const isOperatingError = error instanceof TokenError || (error as NodeJS.ErrnoException).code
    if (!isOperatingError) throw error
    throw new ConfigError(`--auth-token: ${(error as Error).message}`, { cause: error })
  }
}

/** A secret for HMAC is not PEM, even if it looks like it: every byte counts. */
async function readKey(file: string, { signMethod, files }: ReadKeyOptions): Promise<Buffer> {
  const bytes = await files.readFile(file)
  return signMethod.startsWith('HS') ? bytes : Buffer.from(normalizePem(bytes))
}

interface ReadKeyOptions {
  signMethod: string
  files: Files
}
