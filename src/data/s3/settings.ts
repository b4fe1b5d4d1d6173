// This module loads the S3 endpoint, region and credentials from the same places as the AWS tools:
// from environment variables first, then from the profile in ~/.aws/credentials and ~/.aws/config.
// Unlike those tools, it never requests credentials from a server. A profile named `backup` looks
// like this:
//
//     ~/.aws/config                    ~/.aws/credentials
//     [profile backup]                 [backup]
//     region = eu-west-1               aws_access_key_id = AKIA...
//     endpoint_url = https://...       aws_secret_access_key = ...
import path from 'node:path'
import type { Clock } from '../../platform/clock.js'
import type { Files } from '../../platform/files.js'
import type { Random } from '../../platform/random.js'
import { BucketError } from './errors.js'
import type { BucketSettings } from './request.js'
import type { Credentials } from './signature.js'

interface SettingsDeps {
  readonly env: Readonly<Record<string, string | undefined>>
  readonly files: Pick<Files, 'readFile'>
  readonly clock: Clock
  readonly random: Random
}

export async function loadBucketSettings(deps: SettingsDeps): Promise<BucketSettings> {
  const { env, clock, random } = deps
  const fields = await readProfile(deps)
  let lastCredentials: Credentials | undefined
  const configuredEndpoint =
    env.AWS_ENDPOINT_URL_S3 ||
    env.AWS_ENDPOINT_URL ||
    fields.get('s3.endpoint_url') ||
    fields.get('endpoint_url')
  return {
    endpoint: configuredEndpoint && validateEndpoint(configuredEndpoint),
    clock,
    random,
    region: env.AWS_REGION || env.AWS_DEFAULT_REGION || fields.get('region') || 'us-east-1',
    hasRenewableCredentials: credentialsFromEnv(env) === undefined,
    // Reread the files every time, because another tool may refresh short-lived credentials. Fall
    // back to the last credentials that were read if a file is only partly written.
    credentials: async () => {
      lastCredentials =
        credentialsFromEnv(env) ??
        credentialsFromProfile(await readProfile(deps)) ??
        lastCredentials
      return lastCredentials ?? throwMissingCredentials(profileName(deps))
    },
  }
}

function validateEndpoint(endpoint: string): string {
  const url = URL.canParse(endpoint) ? new URL(endpoint) : undefined
  const hasNoQueryOrLogin = url?.search === '' && url.username === '' && url.password === ''
  if (/^https?:$/.test(url?.protocol ?? '') && hasNoQueryOrLogin) return endpoint
  const redactedUrl = endpoint.replace(/\/\/.*@/, '//…@')
  const problem = `the S3 endpoint must be a URL such as https://s3.example.com, not ${redactedUrl}`
  throw new BucketError(problem, { code: 'EINVAL' })
}

function credentialsFromEnv(env: SettingsDeps['env']): Credentials | undefined {
  const { AWS_ACCESS_KEY_ID: accessKeyId, AWS_SECRET_ACCESS_KEY: secretAccessKey } = env
  if (!accessKeyId || !secretAccessKey) return undefined
  return { accessKeyId, secretAccessKey, sessionToken: env.AWS_SESSION_TOKEN || undefined }
}

type ProfileFields = ReadonlyMap<string, string>

const profileName = ({ env }: SettingsDeps): string =>
  env.AWS_PROFILE || env.AWS_DEFAULT_PROFILE || 'default'

function credentialsFromProfile(fields: ProfileFields): Credentials | undefined {
  const accessKeyId = fields.get('aws_access_key_id')
  const secretAccessKey = fields.get('aws_secret_access_key')
  if (!accessKeyId || !secretAccessKey) return undefined
  return { accessKeyId, secretAccessKey, sessionToken: fields.get('aws_session_token') }
}

function throwMissingCredentials(name: string): never {
  const profile = `the profile "${name}" has no access key`
  const hint = 'set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or AWS_PROFILE'
  throw new BucketError(`no credentials for S3: ${profile}; ${hint}`, { code: 'EACCES' })
}

/** Reads the profile from both files. The credentials file takes precedence. */
async function readProfile(deps: SettingsDeps): Promise<ProfileFields> {
  const { env } = deps
  const name = profileName(deps)
  const folder = path.join(env.HOME || env.USERPROFILE || '', '.aws')
  const config = await readOptionalFile(env.AWS_CONFIG_FILE || path.join(folder, 'config'), deps)
  const file = env.AWS_SHARED_CREDENTIALS_FILE || path.join(folder, 'credentials')
  const credentials = await readOptionalFile(file, deps)
  return new Map([
    ...parseIniSection(config, (section) => section === name || section === `profile ${name}`),
    ...parseIniSection(credentials, (section) => section === name),
  ])
}

async function readOptionalFile(file: string, { files }: SettingsDeps): Promise<string> {
  try {
    return (await files.readFile(file)).toString()
  } catch (error) {
    if (/^(ENOENT|ENOTDIR)$/.test((error as NodeJS.ErrnoException).code ?? '')) return ''
    throw error
  }
}

/**
 * Parses the fields of the INI sections that `matchesSection` accepts. A key without a value, such
 * as `s3 =`, starts a group of indented fields, which get names such as `s3.endpoint_url`.
 */
export function parseIniSection(
  text: string,
  matchesSection: (section: string) => boolean,
): ProfileFields {
  const fields = new Map<string, string>()
  let isInSection = false
  let parent = ''
  for (const line of text.replace(/^\uFEFF/, '').split(/\r\n?|\n/)) {
    const content = line.replace(/(^|\s)[#;].*$/, '').trimEnd()
    const section = /^\s*\[([^\]]*)\]/.exec(content)?.[1]
    if (section !== undefined) {
      isInSection = matchesSection(section.replaceAll(/["']/g, '').trim().replaceAll(/\s+/g, ' '))
      parent = ''
    }
    const [, indent = '', key, value = ''] = /^(\s*)([^=\s]+)\s*=\s*(.*)$/.exec(content) ?? []
    if (section !== undefined || key === undefined) continue
    if (indent === '') parent = ''
    if (isInSection) fields.set(`${parent}${key.toLowerCase()}`, value)
    if (value === '') parent = `${key.toLowerCase()}.`
  }
  return fields
}
