// This module decides where the credentials for S3 come from, in the order of botocore, the library
// behind the AWS CLI. With the order of the AWS SDK for JavaScript, `aws s3 ls` and tsctl
// could act as different identities. Nothing here does I/O.
import querystring from 'node:querystring'
import { Secret } from '../../platform/secret.js'
import { type Credentials, createCredentials } from './credentials.js'
import { formatFieldValue, stripComment } from './ini-sections.js'
import type { CliProfiles, Env, Profile } from './profile.js'

export type CredentialPlan =
  | { readonly type: 'keys'; readonly credentials: Credentials }
  | { readonly type: 'role'; readonly fields: Env; readonly source: CredentialPlan }
  | { readonly type: 'webIdentity'; readonly fields: Env }
  | { readonly type: 'sso' | 'login'; readonly profile: string }
  | { readonly type: 'process'; readonly command: string }
  | { readonly type: 'container' | 'instance' }

/** A configuration that botocore rejects. */
export interface InvalidPlan {
  readonly type: 'invalid'
  readonly problem: string
}

type Outcome = CredentialPlan | InvalidPlan

const invalid = (problem: string): InvalidPlan => ({ type: 'invalid', problem })

/** Formats the escaped name of a profile for a message. */
const quote = (profile: string): string => `"${formatFieldValue(querystring.unescape(profile))}"`

/** Returns the keys in the variables, which take precedence over every other source. */
export function planVariables(env: Env): Outcome | undefined {
  // A Kubernetes Secret that was created from a file ends with a line break.
  const fields = {
    aws_access_key_id: env.AWS_ACCESS_KEY_ID?.trim(),
    aws_secret_access_key: env.AWS_SECRET_ACCESS_KEY?.trim(),
    aws_security_token: env.AWS_SECURITY_TOKEN?.trim(),
    aws_session_token: env.AWS_SESSION_TOKEN?.trim(),
  }
  const [multiline] = Object.entries(fields).find(([, value]) => /[\r\n]/.test(value ?? '')) ?? []
  if (fields.aws_access_key_id && multiline !== undefined)
    return invalid(`${multiline.toUpperCase()} contains a line break`)
  return planLiteralKeys(fields, 'AWS_ACCESS_KEY_ID is set, but AWS_SECRET_ACCESS_KEY is not')
}

/** Returns the problem if a profile is selected that the AWS CLI does not find. */
export function findMissingProfile({ name, sdkOptions, cliProfiles }: Profile): string | undefined {
  if (name === 'default' || fieldsOf(sdkOptions.profile, cliProfiles) !== undefined)
    return undefined
  return `the profile "${name}" is not in ${sdkOptions.configFilepath} or ${sdkOptions.filepath}`
}

/** Returns the source that the profile or the variables of a web identity configure, if any. */
export function planProfile(profile: Profile, env: Env): Outcome | undefined {
  const problem = findMissingProfile(profile)
  if (problem !== undefined) return invalid(problem)
  const { cliProfiles: profiles, sdkOptions } = profile
  if (assumesRole(fieldsOf(sdkOptions.profile, profiles) ?? {}))
    return planRole(sdkOptions.profile, { profiles, env, visited: [] })
  return planWithoutRole(sdkOptions.profile, profiles, env)
}

/** Returns the last source in the order, which is the role of the container or of the instance. */
export const planMachine = (env: Env): CredentialPlan => ({
  type: isContainer(env) ? 'container' : 'instance',
})

/** Returns the keys in the fields of a file. */
export function planKeys(fields: Env | undefined, incomplete: string): Outcome | undefined {
  const plan = planLiteralKeys(fields, incomplete)
  if (plan?.type !== 'keys') return plan
  const { secretAccessKey: written, sessionToken } = plan.credentials
  if ([written, sessionToken].some((secret) => secret?.reveal().includes('\n')))
    return invalid(
      'an indented line continues the secret access key or the session token: ' +
        'remove the indentation',
    )
  const secretAccessKey = new Secret(stripComment(written.reveal()))
  return { ...plan, credentials: { ...plan.credentials, secretAccessKey } }
}

function planLiteralKeys(fields: Env | undefined, incomplete: string): Outcome | undefined {
  const { aws_access_key_id: accessKeyId, aws_secret_access_key: secretAccessKey } = fields ?? {}
  if (!accessKeyId) return undefined
  if (!secretAccessKey) return invalid(incomplete)
  const sessionToken = fields?.aws_security_token || fields?.aws_session_token
  const credentials = createCredentials({ accessKeyId, secretAccessKey, sessionToken })
  return { type: 'keys', credentials }
}

function planWithoutRole(profile: string, profiles: CliProfiles, env: Env): Outcome | undefined {
  const fields = fieldsOf(profile, profiles) ?? {}
  // Keys are the only fields that botocore does not merge from both files.
  const incomplete =
    `the profile ${quote(profile)} has an access key ID but no secret access key: ` +
    'put both in one file, equally indented'
  return (
    planWebIdentity(fields, env) ??
    planSso(profile, fields) ??
    planKeys(profiles.credentialsFile[profile], incomplete) ??
    (fields.login_session ? { type: 'login', profile } : undefined) ??
    (fields.credential_process
      ? { type: 'process', command: fields.credential_process }
      : undefined) ??
    planKeys(profiles.configFile[profile], incomplete)
  )
}

function planWebIdentity(profileFields: Env, env: Env): Outcome | undefined {
  const fields = {
    web_identity_token_file:
      env.AWS_WEB_IDENTITY_TOKEN_FILE || profileFields.web_identity_token_file,
    role_arn: env.AWS_ROLE_ARN || profileFields.role_arn,
    role_session_name: env.AWS_ROLE_SESSION_NAME || profileFields.role_session_name,
  }
  if (!fields.web_identity_token_file) return undefined
  if (!fields.role_arn) return invalid('the web identity has neither AWS_ROLE_ARN nor role_arn')
  return { type: 'webIdentity', fields }
}

function planSso(profile: string, fields: Env): Outcome | undefined {
  if (!fields.sso_role_name && !fields.sso_account_id) return undefined
  const sessionFields = fields.sso_session ? [] : ['sso_start_url', 'sso_region']
  const missing = ['sso_role_name', 'sso_account_id', ...sessionFields].filter(
    (key) => !fields[key],
  )
  if (missing.length === 0) return { type: 'sso', profile }
  return invalid(`the profile ${quote(profile)} uses SSO, but lacks ${missing.join(' and ')}`)
}

interface RoleChain {
  readonly profiles: CliProfiles
  readonly env: Env
  /** The profiles whose roles depend on the current one. */
  readonly visited: readonly string[]
}

function planRole(profile: string, chain: RoleChain): Outcome {
  const fields = fieldsOf(profile, chain.profiles) ?? {}
  const { source_profile: sourceProfile, credential_source: credentialSource } = fields
  if (!sourceProfile === !credentialSource) {
    const problem = 'needs either source_profile or credential_source'
    return invalid(`the role_arn of the profile ${quote(profile)} ${problem}`)
  }
  const source = sourceProfile
    ? planSourceProfile(sourceProfile, { ...chain, visited: [...chain.visited, profile] })
    : planCredentialSource(credentialSource, chain.env)
  return source.type === 'invalid' ? source : { type: 'role', fields, source }
}

function planSourceProfile(profile: string, chain: RoleChain): Outcome {
  const { profiles, visited } = chain
  const fields = fieldsOf(profile, profiles)
  if (fields === undefined) return invalid(`the source_profile ${quote(profile)} does not exist`)
  const hasKeys = Boolean(fields.aws_access_key_id || fields.aws_secret_access_key)
  // A profile may assume its role with its own keys.
  if (visited.includes(profile) && !(hasKeys && visited.at(-1) === profile))
    return invalid(`source_profile forms a loop: ${[...visited, profile].join(', ')}`)
  if (assumesRole(fields) && !hasKeys) return planRole(profile, chain)
  // The variables of a web identity apply only to the selected profile.
  const plan = planWithoutRole(profile, profiles, {})
  return plan ?? invalid(`the source_profile ${quote(profile)} has no credentials`)
}

/** The source `Environment` never has keys here, because they would have taken precedence. */
function planCredentialSource(name: string | undefined, env: Env): Outcome {
  if (name === 'EcsContainer' && isContainer(env)) return { type: 'container' }
  if (name === 'Ec2InstanceMetadata' && !isMetadataDisabled(env)) return { type: 'instance' }
  return invalid(`the credential_source ${formatFieldValue(name ?? '')} is not available`)
}

export const isMetadataDisabled = (env: Env): boolean =>
  env.AWS_EC2_METADATA_DISABLED?.toLowerCase() === 'true'

const isContainer = (env: Env): boolean =>
  Boolean(env.AWS_CONTAINER_CREDENTIALS_RELATIVE_URI || env.AWS_CONTAINER_CREDENTIALS_FULL_URI)

const assumesRole = (fields: Env): boolean =>
  fields.role_arn !== undefined && fields.web_identity_token_file === undefined

function fieldsOf(profile: string, { configFile, credentialsFile }: CliProfiles): Env | undefined {
  const config = configFile[profile]
  const credentials = credentialsFile[profile]
  return (config ?? credentials) && { ...config, ...credentials }
}
