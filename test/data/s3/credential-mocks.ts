// Scripts with which `ScriptedS3` plays the services that issue AWS credentials.
import type { ReceivedRequest, ScriptedResponse } from '../../support/s3/scripted-s3.js'

const expiry = new Date(Date.now() + 24 * 3_600_000)
export const roleArn = 'arn:aws:iam::123456789012:role/backup'
const json = (value: unknown): ScriptedResponse => ({ body: JSON.stringify(value) })

/** Plays STS, SSO and OIDC. The name of each key says how it was obtained. */
export function serveLogins({ url, headers, body, accessKeyId }: ReceivedRequest) {
  if (url.pathname === '/token') return json({ accessToken: 'refreshed', expiresIn: 3600 })
  if (url.pathname === '/federation/credentials') {
    const key = { accessKeyId: `sso-${headers['x-amz-sso_bearer_token']}`, secretAccessKey: 's' }
    return json({ roleCredentials: { ...key, sessionToken: 't', expiration: expiry.getTime() } })
  }
  const form = new URLSearchParams(body.toString())
  const action = form.get('Action')
  if (action === null) return undefined
  const fields = {
    AccessKeyId: `sts-${form.get('WebIdentityToken') ?? accessKeyId}`,
    SecretAccessKey: 's',
    SessionToken: 't',
    Expiration: expiry.toISOString(),
  }
  const elements = Object.entries(fields).map(([name, text]) => `<${name}>${text}</${name}>`)
  const result = `<${action}Result><Credentials>${elements.join('')}</Credentials></${action}Result>`
  return { body: `<${action}Response>${result}</${action}Response>` }
}

/** Plays the credential endpoint of a container and the metadata service of an instance. */
export function serveMetadata({ url: { pathname }, headers }: ReceivedRequest): ScriptedResponse {
  if (pathname === '/latest/api/token') return { body: 'v2' }
  if (pathname.endsWith('/security-credentials/')) return { body: 'role' }
  const AccessKeyId = `metadata-${headers.authorization ?? headers['x-aws-ec2-metadata-token']}`
  return json({ AccessKeyId, SecretAccessKey: 's', Token: 't', Expiration: expiry })
}
