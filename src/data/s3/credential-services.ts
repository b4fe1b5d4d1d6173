// This module fetches the credentials that a `CredentialPlan` describes, with the AWS SDK's
// providers and with botocore's timeouts and attempts.

import { fromHttp } from '@aws-sdk/credential-provider-http'
import { fromLoginCredentials } from '@aws-sdk/credential-provider-login'
import { fromSSO } from '@aws-sdk/credential-provider-sso'
import type { AssumeRoleResponse } from '@aws-sdk/nested-clients/sts'
import { fromInstanceMetadataSource } from '@smithy/credential-provider-imds'
import { GeneralError, OperatingError } from '../../platform/operating-error.js'
import { Secret } from '../../platform/secret.js'
import type { Clock } from '../../platform/time/clock.js'
import { pause } from '../../platform/time/pause.js'
import { withoutUserInfo } from '../../platform/user-info.js'
import { type CredentialPlan, isMetadataDisabled } from './credential-plan.js'
import { runCredentialProcess } from './credential-process.js'
import { type Credentials, createCredentials, revealCredentials } from './credentials.js'
import { isRetryable, noResponseStatus } from './errors.js'
import { formatFieldValue } from './ini-sections.js'
import { type Env, type Profile, type ProfileDeps, readFileOfField } from './profile.js'
import { type RequestHandler, stallCode } from './stall-timeout.js'
import { hideTokens } from './token-echo.js'

export interface ServiceDeps extends ProfileDeps {
  readonly clock: Clock
  /** The region and the transport of the requests to STS and SSO. */
  readonly region: string
  readonly requestHandler: RequestHandler
}

/** The timeout of a request to STS or SSO. The SDK makes three attempts, as botocore does. */
export const serviceTimeoutMs = 60_000

const container = { timeoutMs: 2000, attempts: 3, delayMs: 1000 }

/**
 * A source has failed. The message is its own reason. The SDK's error is not kept as the cause,
 * because --debug would print it with the secrets that `reasonOf` removes.
 */
export class FetchError extends OperatingError {
  readonly code = 'credentialFetchFailed'
  /** Whether its service is unreachable or overloaded. */
  readonly isOutage: boolean

  constructor(cause: unknown, { isOutage }: { isOutage: boolean }) {
    super(reasonOf(cause))
    this.isOutage = isOutage
  }
}

/** @throws FetchError */
export async function fetchCredentials(
  plan: CredentialPlan,
  profile: Profile,
  deps: ServiceDeps,
): Promise<Credentials> {
  // The providers wrap the errors of their requests, so the outcome is taken from the transport.
  let lastStatus: number | undefined
  const requestHandler: RequestHandler = {
    async handle(request) {
      try {
        const result = await deps.requestHandler.handle(request)
        lastStatus = result.response.statusCode
        return result
      } catch (error) {
        const { name, code } = error as NodeJS.ErrnoException
        lastStatus = name === 'BucketError' ? undefined : noResponseStatus
        // The SDK retries a timeout only if it has this name.
        throw code === stallCode ? Object.assign(error as Error, { name: 'TimeoutError' }) : error
      }
    },
  }
  try {
    return await execute(plan, profile, { ...deps, requestHandler })
  } catch (error) {
    if (error instanceof FetchError) throw error
    const { Code: code = '' }: ServiceError = Object(error)
    const isOutage = lastStatus !== undefined && isRetryable({ status: lastStatus, code })
    throw new FetchError(error, { isOutage })
  }
}

async function execute(
  plan: CredentialPlan,
  profile: Profile,
  deps: ServiceDeps,
): Promise<Credentials> {
  const { region, requestHandler } = deps
  // The SSO client takes its region from the profile, so `clientConfig` must not contain one.
  const clients = {
    clientConfig: { requestHandler },
    parentClientConfig: { requestHandler, region },
  }
  const { sdkFiles } = profile.cliProfiles
  switch (plan.type) {
    case 'keys':
      return plan.credentials
    case 'role':
      return assumeRole(plan.fields, await execute(plan.source, profile, deps), deps)
    case 'webIdentity':
      return assumeRoleWithWebIdentity(plan.fields, deps)
    case 'sso':
      return fromSSO({ ...sdkFiles, ...clients, profile: plan.profile })().then(createCredentials)
    case 'login':
      return fromLoginCredentials({ ...sdkFiles, ...clients, profile: plan.profile })().then(
        createCredentials,
      )
    case 'process':
      return runCredentialProcess(plan.command, deps)
    case 'container':
      return fetchContainerRole(deps)
    case 'instance':
      return fetchInstanceRole(profile, deps)
  }
}

const sessionName = (fields: Env, { clock }: ServiceDeps): string =>
  fields.role_session_name || `tsctl-${Math.floor(clock.wall())}`

// The SDK's own providers for roles limit the time of all attempts together, so they never repeat a
// request that has timed out.
const loadSts = () => import('@aws-sdk/nested-clients/sts')

type Sts = Awaited<ReturnType<typeof loadSts>>

function createStsClient(sts: Sts, { region, requestHandler }: ServiceDeps, source?: Credentials) {
  return new sts.STSClient({
    region,
    requestHandler,
    ...(source && { credentials: revealCredentials(source) }),
  })
}

async function assumeRole(fields: Env, source: Credentials, deps: ServiceDeps) {
  if (fields.mfa_serial)
    throw new GeneralError('mfa_serial is not supported: use credential_process')
  const sts = await loadSts()
  const command = new sts.AssumeRoleCommand({
    RoleArn: fields.role_arn,
    RoleSessionName: sessionName(fields, deps),
    ExternalId: fields.external_id,
    DurationSeconds: Number(fields.duration_seconds) || undefined,
  })
  return credentialsOf(await createStsClient(sts, deps, source).send(command))
}

async function assumeRoleWithWebIdentity(fields: Env, deps: ServiceDeps) {
  const token = await readFileOfField(fields.web_identity_token_file ?? '', deps.files)
  const sts = await loadSts()
  const command = new sts.AssumeRoleWithWebIdentityCommand({
    RoleArn: fields.role_arn,
    RoleSessionName: sessionName(fields, deps),
    WebIdentityToken: token.toString(),
  })
  return credentialsOf(await createStsClient(sts, deps).send(command))
}

function credentialsOf(response: Pick<AssumeRoleResponse, 'Credentials'>): Credentials {
  const { AccessKeyId, SecretAccessKey, SessionToken, Expiration } = response.Credentials ?? {}
  if (!AccessKeyId || !SecretAccessKey)
    throw new GeneralError('the STS response has no credentials')
  return createCredentials({
    accessKeyId: AccessKeyId,
    secretAccessKey: SecretAccessKey,
    sessionToken: SessionToken,
    expiration: Expiration,
  })
}

async function fetchContainerRole(deps: ServiceDeps): Promise<Credentials> {
  // The provider is created outside of the `try`, because an invalid URL is not an outage.
  const createProvider = () => fromHttp({ timeout: container.timeoutMs, maxRetries: 0 })
  for (let attempt = 1; ; attempt++) {
    const provider = createProvider()
    try {
      return createCredentials(await provider())
    } catch (error) {
      if (attempt === container.attempts) {
        // This provider has its own transport, which `withoutTokenEcho` does not wrap.
        const reason = hideTokens(reasonOf(error), [await readContainerToken(deps)])
        throw new FetchError(reason, { isOutage: isContainerOutage(error) })
      }
    }
    await pause(deps, container.delayMs)
  }
}

async function readContainerToken({ env, files }: ServiceDeps): Promise<Secret> {
  const file = env.AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE
  const content = file ? await files.readFile(file).catch(() => '') : undefined
  return new Secret(`${content ?? env.AWS_CONTAINER_AUTHORIZATION_TOKEN ?? ''}`)
}

/**
 * The provider hides the status, but only its error for a 4xx response has the property `Code`. An
 * error of another class means that the token file cannot be read or the response is not JSON.
 */
function isContainerOutage(error: unknown): boolean {
  if (!(error instanceof Error) || error.name !== 'CredentialsProviderError') return false
  return !('Code' in error) || /Throttl|TooManyRequests/.test(String(error.Code))
}

async function fetchInstanceRole(profile: Profile, { env }: ServiceDeps): Promise<Credentials> {
  if (isMetadataDisabled(env)) throw new GeneralError('AWS_EC2_METADATA_DISABLED is set')
  const setting = (field: string): number => {
    const variable = `AWS_${field.toUpperCase()}`
    const text = env[variable] || profile.fields?.[field] || '1'
    if (/^[1-9]\d*$/.test(text)) return Number(text)
    throw new GeneralError(
      `${variable} or ${field} must be a positive integer, not ${formatFieldValue(text)}`,
    )
  }
  const timeout = 1000 * setting('metadata_service_timeout')
  const attempts = setting('metadata_service_num_attempts')
  // The provider's own retries would not repeat the request for a token.
  const options = { profile: profile.sdkOptions.profile, timeout, maxRetries: 0 }
  for (let attempt = 1; ; attempt++) {
    try {
      return createCredentials(await fromInstanceMetadataSource(options)())
    } catch (error) {
      if (attempt === attempts) throw error
    }
  }
}

/** The fields that the SDK adds to the error for a response from a service. */
interface ServiceError {
  readonly Code?: string
  readonly Message?: string
}

/** Returns the reason as one line, because it may contain the output of a program. */
function reasonOf(error: unknown): string {
  // The parser's message quotes the response, which has the credentials.
  if (error instanceof SyntaxError) return 'its response is not JSON'
  const text = error instanceof Error ? error.message || error.name : String(error)
  const message = text
    .replaceAll(/https?:\/\/\S+/g, withoutUserInfo)
    .trim()
    .replaceAll(/\s*\n\s*/g, ' ')
  const { Code = '', Message = '' }: ServiceError = Object(error)
  const details = [Code, Message].filter((detail) => !message.includes(detail))
  return details.length === 0 ? message : `${message} (${details.join(': ')})`
}
