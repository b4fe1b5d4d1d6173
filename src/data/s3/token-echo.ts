// This module removes a request's tokens from the server's error, because tsctl prints that error.
// A server may repeat a token that it rejects, or the whole request whose signature is wrong.
import { Secret } from '../../platform/secret.js'
import type { RequestHandler } from './stall-timeout.js'

/** No service issues a shorter token, and replacing one would damage the words of the error. */
const tokenLengthMin = 8

export function hideTokens(text: string, tokens: readonly Secret[]): string {
  let result = text
  for (const token of tokens) {
    const value = token.reveal().trim()
    if (value.length < tokenLengthMin) continue
    for (const form of [value, encodeURIComponent(value), value.replaceAll('/', '\\/')])
      result = result.replaceAll(form, `${token}`)
  }
  return result
}

/** Returns the tokens in a request to S3, STS, SSO or OIDC. */
function tokensOf({ headers, body }: Parameters<RequestHandler['handle']>[0]): Secret[] {
  const text = headers['x-amz-content-sha256'] === undefined && body ? `${Buffer.from(body)}` : ''
  const jsonFields = text.matchAll(/"(?:refreshToken|clientSecret)":"([^"]*)"/g)
  return [
    headers['x-amz-security-token'],
    headers['x-amz-sso_bearer_token'],
    new URLSearchParams(text).get('WebIdentityToken'),
    ...Array.from(jsonFields, ([, value]) => value),
  ].map((value) => new Secret(value ?? ''))
}

/** Wraps a transport whose responses have a Buffer as their body. */
export const withoutTokenEcho = (transport: RequestHandler): RequestHandler => ({
  async handle(request, options) {
    const { response } = await transport.handle(request, options)
    if (response.statusCode < 300) return { response }
    response.body = Buffer.from(hideTokens(`${response.body}`, tokensOf(request)))
    return { response }
  },
})
