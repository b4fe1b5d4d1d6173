// This module chooses where the credentials for S3 come from, in the order of the AWS SDK's default
// chain, and fetches them with the SDK's providers. It differs from that chain in two ways, both as
// in the AWS CLI. Keys in variables win over AWS_PROFILE. A source that is configured but fails is
// an error with its reason, where the chain would continue with another identity.
import { fromHttp } from '@aws-sdk/credential-provider-http'
import { fromIni } from '@aws-sdk/credential-provider-ini'
import { fromTokenFile } from '@aws-sdk/credential-provider-web-identity'
import { fromInstanceMetadataSource } from '@smithy/credential-provider-imds'
import { BucketError, isRetryable } from './errors.js'
import { type Env, type Profile, type ProfileDeps, readProfile } from './profile.js'
import type { RequestHandler } from './stall-timeout.js'

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken?: string
  readonly expiration?: Date
}

export interface CredentialSource {
  /**
   * `fixed` credentials cannot change while the process runs. Those from a `file` can change at any
   * time and are cheap to read. Those from a `service` take a request or a child process.
   */
  readonly kind: 'fixed' | 'file' | 'service'
  /** Fetches the credentials without any cache. It reports a failure as a `BucketError`. */
  fetch(): Promise<Credentials>
}

interface SourceDeps extends ProfileDeps {
  /** The region and the transport of the requests to STS and SSO. */
  readonly region: string
  readonly requestHandler: RequestHandler
}

/** A profile with one of these fields gets its credentials from a service or a program. */
const serviceFieldPattern = /^(role_arn|credential_process|login_session|sso_\w+)$/

export function chooseCredentialSource(profile: Profile, deps: SourceDeps): CredentialSource {
  const { env, region, requestHandler } = deps
  // A Kubernetes Secret that was created from a file ends with a line break.
  const accessKeyId = env.AWS_ACCESS_KEY_ID?.trim()
  const secretAccessKey = env.AWS_SECRET_ACCESS_KEY?.trim()
  const sessionToken = env.AWS_SESSION_TOKEN?.trim()
  if (accessKeyId && secretAccessKey) {
    const session = sessionToken ? { sessionToken } : {}
    return { kind: 'fixed', fetch: async () => ({ accessKeyId, secretAccessKey, ...session }) }
  }
  if (accessKeyId) throw noCredentials('AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not')
  if (profile.fields === undefined && profile.name !== 'default') {
    const { configFilepath, filepath } = profile.sdkOptions
    throw noCredentials(`the profile "${profile.name}" is not in ${configFilepath} or ${filepath}`)
  }

  // The SSO client takes its region from the profile, so `clientConfig` must not contain one.
  const clients = {
    clientConfig: { requestHandler },
    parentClientConfig: { requestHandler, region },
  }
  const usesService = Object.keys(profile.fields ?? {}).some((key) => serviceFieldPattern.test(key))
  if (usesService || profile.fields?.aws_access_key_id) {
    const fetch = async () => fromIni({ ...(await readProfile(deps)).sdkOptions, ...clients })()
    const kind = usesService ? 'service' : 'file'
    return { kind, fetch: explainingFailure(`the profile "${profile.name}"`, fetch) }
  }
  if (env.AWS_WEB_IDENTITY_TOKEN_FILE) {
    const fetch = async () => fromTokenFile(clients)()
    return { kind: 'service', fetch: explainingFailure('AWS_WEB_IDENTITY_TOKEN_FILE', fetch) }
  }
  if (env.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI || env.AWS_CONTAINER_CREDENTIALS_FULL_URI) {
    const fetch = async () => fromHttp({ maxRetries: 1 })()
    return { kind: 'service', fetch: explainingFailure('the container credentials', fetch) }
  }
  return { kind: 'service', fetch: () => fetchInstanceRole(profile, env) }
}

/** The instance role is the last source, so its failure lists all of them. */
async function fetchInstanceRole({ name, sdkOptions }: Profile, env: Env): Promise<Credentials> {
  let reason = 'AWS_EC2_METADATA_DISABLED is set'
  if (env.AWS_EC2_METADATA_DISABLED?.toLowerCase() !== 'true') {
    try {
      // The provider gives up after two requests of one second each.
      return await fromInstanceMetadataSource({ profile: sdkOptions.profile })()
    } catch (error) {
      reason = messageOf(error)
    }
  }
  const sources = [
    'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
    `the profile "${name}" in ${sdkOptions.configFilepath} and ${sdkOptions.filepath}`,
    'AWS_WEB_IDENTITY_TOKEN_FILE',
    'AWS_CONTAINER_CREDENTIALS_FULL_URI and _RELATIVE_URI',
    `the EC2 instance role (${reason})`,
  ]
  throw noCredentials(`looked for ${sources.join('; ')}`)
}

const explainingFailure =
  (sourceName: string, fetch: () => Promise<Credentials>) => (): Promise<Credentials> =>
    fetch().catch((cause: unknown) => {
      const failure = serviceFailureOf(cause)
      throw noCredentials(`${sourceName} failed: ${failure.reason}`, { ...failure, cause })
    })

/** The fields that the SDK adds to the error for a response from a service. */
interface ServiceError {
  readonly Code?: string
  readonly Message?: string
  readonly $metadata?: { httpStatusCode?: number }
}

/** The providers wrap the errors of a connection, so that only the message identifies them. */
const connectionFailurePattern =
  /\b(ECONN\w+|E(HOST|NET)UNREACH|ETIMEDOUT|EAI_AGAIN|ENOTFOUND|TimeoutError)\b|hang up|stalled/

/** Returns the service's own reason, and whether it is unreachable or overloaded. */
function serviceFailureOf(error: unknown): { reason: string; isOutage: boolean } {
  const message = messageOf(error)
  const { Code: code = '', Message = '', $metadata }: ServiceError = Object(error)
  const details = [code, Message].filter((detail) => !message.includes(detail))
  // The provider for containers has the status only in its message.
  const status = $metadata?.httpStatusCode ?? Number(/with status: (\d+)/.exec(message)?.[1])
  return {
    reason: details.length === 0 ? message : `${message} (${details.join(': ')})`,
    isOutage: isRetryable({ status, code }) || connectionFailurePattern.test(message),
  }
}

/** Returns the message as one line, because it may contain the output of a program. */
const messageOf = (error: unknown): string =>
  (error instanceof Error ? error.message || error.name : String(error))
    .trim()
    .replaceAll(/\s*\n\s*/g, ' ')

function noCredentials(
  reason: string,
  { isOutage = false, cause }: { isOutage?: boolean; cause?: unknown } = {},
): BucketError {
  const options = { code: isOutage ? 'EAGAIN' : 'EACCES', isTransient: isOutage, cause }
  return new BucketError(`no credentials for S3: ${reason}`, options)
}
