// This module turns the configuration into one source of credentials for S3, in botocore's order. A
// source that is configured but fails never leads to the next one, which is another identity.
//
// The fallback of `withFallback()` is not that next source. It is a second reading of the same
// configuration, by the SDK's more lenient rules: a `credential_process` runs in a shell, or the
// SDK reads a profile in which botocore sees no source, after botocore's last resort, the instance
// role, has failed. Using the fallback causes a warning.
//
// The SDK's providers fetch the credentials. Its default chain is not used, because it continues
// with another identity after such a failure.
import { ownValue } from '../../platform/own-value.js'
import {
  type CredentialPlan,
  findMissingProfile,
  type InvalidPlan,
  planFallback,
  planMachine,
  planProfile,
  planVariables,
} from './credential-plan.js'
import { FetchError, fetchCredentials, type ServiceDeps } from './credential-services.js'
import type { Credentials } from './credentials.js'
import { BucketError } from './errors.js'
import { planLegacyKeys } from './legacy-key-files.js'
import { type Profile, readProfile } from './profile.js'

export interface CredentialSource {
  /**
   * `fixed` credentials cannot change while the process runs. Those from a `file` can change at any
   * time and are cheap to read. Those from a `service` take a request or a child process.
   */
  readonly kind: 'fixed' | 'file' | 'service'
  /** Fetches the credentials without any cache. It reports a failure as a `BucketError`. */
  fetch(): Promise<Credentials>
}

interface SourceDeps extends ServiceDeps {
  warn(text: string): void
}

export async function chooseCredentialSource(
  profile: Profile,
  deps: SourceDeps,
): Promise<CredentialSource> {
  const variables = planVariables(deps.env)
  if (variables?.type === 'invalid') throw noCredentials(variables.problem)
  if (variables?.type === 'keys') {
    const problem = findMissingProfile(profile)
    if (problem !== undefined) deps.warn(fallbackWarning('AWS_ACCESS_KEY_ID', problem))
    return { kind: 'fixed', fetch: async () => variables.credentials }
  }
  const plan = await planFiles(profile, deps)
  const fallback = planFallback(plan, profile, deps.env)
  if (plan.type === 'invalid') {
    if (fallback === undefined) throw noCredentials(plan.problem)
    return fallbackSource(fallback, plan.problem, deps)
  }
  const source = plannedSource(plan, deps)
  if (fallback === undefined) return source
  return withFallback(source, (reason) => {
    const problem = `its source, ${sourceName(plan, profile, deps)}, failed: ${reason}`
    return fallbackSource(fallback, problem, deps)
  })
}

/** Returns botocore's choice among the sources that follow the keys in the variables. */
const planFiles = async (
  profile: Profile,
  deps: SourceDeps,
): Promise<CredentialPlan | InvalidPlan> =>
  planProfile(profile, deps.env) ?? (await planLegacyKeys(deps)) ?? planMachine(deps.env)

const isMachine = ({ type }: CredentialPlan): boolean => type === 'container' || type === 'instance'

const kindOf = (plan: CredentialPlan): CredentialSource['kind'] =>
  plan.type === 'keys' || (plan.type === 'sdkProfile' && !plan.usesService) ? 'file' : 'service'

/** Each fetch reads the files again, because another program may have replaced the keys in them. */
function plannedSource(firstPlan: CredentialPlan, deps: SourceDeps): CredentialSource {
  return {
    kind: kindOf(firstPlan),
    async fetch() {
      const profile = await readProfile(deps)
      const plan = isMachine(firstPlan) ? firstPlan : await planFiles(profile, deps)
      if (plan.type === 'invalid') throw noCredentials(plan.problem)
      // A file that is half written must not make the machine's role take over.
      if (isMachine(plan) && !isMachine(firstPlan))
        throw noCredentials(`the profile "${profile.name}" no longer has credentials`)
      return fetchOrExplain(plan, profile, deps)
    },
  }
}

function fallbackSource(plan: CredentialPlan, problem: string, deps: SourceDeps): CredentialSource {
  let hasWarned = false
  return {
    kind: kindOf(plan),
    async fetch() {
      const profile = await readProfile(deps)
      const credentials = await fetchOrExplain(plan, profile, deps).catch((error: BucketError) => {
        const note = `the AWS CLI would not find credentials either, because ${problem}`
        const message = `${error.message}; ${note}`
        const { code, isTransient } = error
        throw new BucketError(message, { code, isTransient, cause: error })
      })
      if (!hasWarned) deps.warn(fallbackWarning(sourceName(plan, profile, deps), problem))
      hasWarned = true
      return credentials
    },
  }
}

const fallbackWarning = (source: string, problem: string): string =>
  `using the credentials of ${source}; the AWS CLI would find none, and report that ${problem}`

/**
 * Stays with the first source that has worked, so that the identity never changes in one run. An
 * outage is no reason for the fallback, because the first source may work a moment later.
 */
function withFallback(
  first: CredentialSource,
  createFallback: (problem: string) => CredentialSource,
): CredentialSource {
  let chosen: CredentialSource | undefined
  const choose = async (source: CredentialSource): Promise<Credentials> => {
    const credentials = await source.fetch()
    chosen = source
    return credentials
  }
  const chooseFallback = (error: unknown): Promise<Credentials> => {
    const cause = error instanceof BucketError ? error.cause : undefined
    if (!(cause instanceof FetchError) || cause.isOutage) throw error
    return choose(createFallback(cause.message))
  }
  return {
    get kind() {
      return (chosen ?? first).kind
    },
    fetch: () => chosen?.fetch() ?? choose(first).catch(chooseFallback),
  }
}

async function fetchOrExplain(plan: CredentialPlan, profile: Profile, deps: SourceDeps) {
  try {
    return await fetchCredentials(plan, profile, deps)
  } catch (error) {
    if (!(error instanceof FetchError)) throw error
    const name = sourceName(plan, profile, deps)
    if (plan.type !== 'instance') throw noCredentials(`${name} failed: ${error.message}`, error)
    // The instance role is the last source, so its failure lists all of them.
    const { configFilepath, filepath } = profile.sdkOptions
    const sources = [
      'AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY',
      `the profile "${profile.name}" in ${configFilepath} and ${filepath}`,
      'AWS_WEB_IDENTITY_TOKEN_FILE',
      'AWS_CONTAINER_CREDENTIALS_FULL_URI and _RELATIVE_URI',
      `${name} (${error.message})`,
    ]
    throw noCredentials(`looked for ${sources.join('; ')}`, error)
  }
}

function sourceName({ type }: CredentialPlan, { name }: Profile, { env }: SourceDeps): string {
  if (type === 'instance') return 'the EC2 instance role'
  if (type === 'container') return 'the container role'
  if (type === 'webIdentity' && env.AWS_WEB_IDENTITY_TOKEN_FILE)
    return 'AWS_WEB_IDENTITY_TOKEN_FILE'
  const kind = { sso: 'SSO in ', process: 'credential_process in ', role: 'the role in ' }
  return `${ownValue(kind, type) ?? ''}the profile "${name}"`
}

function noCredentials(reason: string, cause?: FetchError): BucketError {
  const isOutage = cause?.isOutage ?? false
  const options = { code: isOutage ? 'EAGAIN' : 'EACCES', isTransient: isOutage, cause }
  return new BucketError(`no credentials for S3: ${reason}`, options)
}
