// This module resolves the settings of a bucket as the AWS CLI does: tsctl's own options first,
// then the environment variables, then the profile.

import { setEnvironmentVariables } from '../../platform/process/environment.js'
import type { Random } from '../../platform/random.js'
import { formatSystemError } from '../../platform/system-error.js'
import type { Clock } from '../../platform/time/clock.js'
import { maskUserInfo, withoutUserInfo } from '../../platform/user-info.js'
import { CredentialCache } from './credential-cache.js'
import { serviceTimeoutMs } from './credential-services.js'
import { chooseCredentialSource } from './credential-sources.js'
import { BucketError } from './errors.js'
import { formatFieldValue } from './ini-sections.js'
import {
  type Env,
  type Profile,
  type ProfileDeps,
  readFileOfField,
  readProfile,
} from './profile.js'
import type { RequestHandler } from './stall-timeout.js'
import { createRequestHandler } from './transport.js'

/** The server-side encryption that every upload requests. */
export interface Encryption {
  readonly algorithm: 'AES256' | 'aws:kms' | 'aws:kms:dsse'
  readonly kmsKeyId?: string | undefined
}

export interface BucketOptions {
  readonly endpoint?: string | undefined
  /** Whether the bucket is named in the host even if there is an endpoint. */
  readonly isVirtualHosted?: boolean
  readonly encryption?: Encryption | undefined
  readonly stallTimeoutMs?: number
}

export interface BucketSettings {
  /** The URL of the S3 server, or undefined for AWS. */
  readonly endpoint: string | undefined
  readonly region: string
  /** Whether the bucket is named in the path of a URL instead of its host. */
  readonly isPathStyle: boolean
  readonly encryption: Encryption | undefined
  readonly credentials: CredentialCache
  readonly requestHandler: RequestHandler
  readonly clock: Clock
  readonly random: Random
  /**
   * Aborted when the command is asked to stop. Stalled requests are then not retried, and
   * `StopDeadline` limits the wait for a bucket that is down.
   */
  readonly stopSignal?: AbortSignal | undefined
}

interface SettingsDeps extends ProfileDeps {
  readonly clock: Clock
  readonly random: Random
  /** Receives a sentence for each setting that the AWS CLI would not accept. */
  warn?(text: string): void
}

/** S3 itself closes a connection that is idle for this long. */
const defaultStallTimeoutMs = 20_000

/** Reads the AWS files and the CA bundle. It sends no request and fetches no credentials. */
export async function loadBucketSettings(
  deps: SettingsDeps,
  options: BucketOptions = {},
): Promise<BucketSettings> {
  const { env, files, clock, random, warn = () => {} } = deps
  const { isVirtualHosted = false, encryption, stallTimeoutMs = defaultStallTimeoutMs } = options
  // The SDK looks up the endpoints of STS and SSO by AWS_PROFILE alone.
  if (env.AWS_DEFAULT_PROFILE && !env.AWS_PROFILE) {
    setEnvironmentVariables({ AWS_PROFILE: env.AWS_DEFAULT_PROFILE })
  }
  const profile = await readProfile(deps)
  for (const warning of profile.warnings) warn(warning)
  const fields = profile.fields ?? {}
  const endpoint = options.endpoint || configuredEndpoint(profile, env)
  if (endpoint !== undefined) validateEndpoint(endpoint)
  const region = env.AWS_REGION || env.AWS_DEFAULT_REGION || fields.region || 'us-east-1'
  // Self-hosted servers rarely have a host name for each bucket.
  const defaultStyle = endpoint === undefined ? 'virtual' : 'path'
  const style = /^(path|virtual)$/.exec(fields['s3.addressing_style'] ?? '')?.[0] ?? defaultStyle
  const caFile = env.AWS_CA_BUNDLE || fields.ca_bundle
  const ca = caFile === undefined ? undefined : await readCaBundle(caFile, deps)
  const requestHandler = createRequestHandler({ env, ca, stallTimeoutMs })
  const serviceHandler = createRequestHandler({
    env,
    ca,
    stallTimeoutMs: options.stallTimeoutMs ?? serviceTimeoutMs,
  })
  const sourceDeps = { env, files, clock, region, requestHandler: serviceHandler }
  const source = await chooseCredentialSource(profile, sourceDeps)
  return {
    endpoint,
    region,
    isPathStyle: style === 'path' && !isVirtualHosted,
    encryption,
    credentials: new CredentialCache(source, clock),
    requestHandler,
    clock,
    random,
  }
}

function configuredEndpoint({ fields, services }: Profile, env: Env): string | undefined {
  const ignore = env.AWS_IGNORE_CONFIGURED_ENDPOINT_URLS || fields?.ignore_configured_endpoint_urls
  if (ignore?.toLowerCase() === 'true') return undefined
  return (
    env.AWS_ENDPOINT_URL_S3 ||
    env.AWS_ENDPOINT_URL ||
    services?.['s3.endpoint_url'] ||
    fields?.['s3.endpoint_url'] ||
    fields?.endpoint_url
  )
}

/** Keys in the URL are refused, because ignoring them would silently use other credentials. */
function validateEndpoint(endpoint: string): void {
  const url = URL.canParse(endpoint) ? new URL(endpoint) : undefined
  const hasNoQueryOrLogin = url?.search === '' && withoutUserInfo(endpoint) === endpoint
  if (/^https?:$/.test(url?.protocol ?? '') && hasNoQueryOrLogin) return
  const problem = 'the S3 endpoint must be a URL such as https://s3.example.com'
  throw new BucketError(`${problem}, not ${maskUserInfo(endpoint)}`, { code: 'EINVAL' })
}

async function readCaBundle(file: string, { files }: SettingsDeps): Promise<Buffer> {
  const invalid = (problem: string): BucketError =>
    new BucketError(`invalid CA bundle for S3 (AWS_CA_BUNDLE): ${problem}`, { code: 'EINVAL' })
  const pem = await readFileOfField(file, files).catch((error: unknown) => {
    throw invalid(formatSystemError('open', formatFieldValue(file), error))
  })
  if (!pem.includes('CERTIFICATE-----')) throw invalid(`${file} contains no PEM certificate`)
  return pem
}
