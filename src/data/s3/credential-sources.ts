// This module turns the configuration into one source of credentials for S3, in botocore's order. A
// source that is configured but fails never leads to the next one, which is another identity.
//
// The SDK's providers fetch the credentials. Its default chain is not used, because it continues
// with another identity after such a failure.
import { ownValue } from '../../platform/own-value.js'
import {
  type CredentialPlan,
  findMissingProfile,
  type InvalidPlan,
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

export async function chooseCredentialSource(
  profile: Profile,
  deps: ServiceDeps,
): Promise<CredentialSource> {
  // The AWS CLI refuses a missing profile even if the variables have keys.
  const problem = findMissingProfile(profile)
  if (problem !== undefined) throw noCredentials(problem)
  const variables = planVariables(deps.env)
  if (variables?.type === 'keys') return { kind: 'fixed', fetch: async () => variables.credentials }
  const plan = variables ?? (await planFiles(profile, deps))
  if (plan.type === 'invalid') throw noCredentials(plan.problem)
  return plannedSource(plan, deps)
}

/** Returns botocore's choice among the sources that follow the keys in the variables. */
const planFiles = async (
  profile: Profile,
  deps: ServiceDeps,
): Promise<CredentialPlan | InvalidPlan> =>
  planProfile(profile, deps.env) ?? (await planLegacyKeys(deps)) ?? planMachine(deps.env)

const isMachine = ({ type }: CredentialPlan): boolean => type === 'container' || type === 'instance'

/** Each fetch reads the files again, because another program may have replaced the keys in them. */
function plannedSource(firstPlan: CredentialPlan, deps: ServiceDeps): CredentialSource {
  return {
    kind: firstPlan.type === 'keys' ? 'file' : 'service',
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

async function fetchOrExplain(plan: CredentialPlan, profile: Profile, deps: ServiceDeps) {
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

function sourceName({ type }: CredentialPlan, { name }: Profile, { env }: ServiceDeps): string {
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
