// This module reads the selected profile from ~/.aws/config and ~/.aws/credentials with the AWS
// SDK's parser.
import path from 'node:path'
import { externalDataInterceptor, getHomeDir, parseKnownFiles } from '@smithy/core/config'
import type { Files } from '../../platform/files.js'
import { formatSystemError } from '../../platform/system-error.js'
import { BucketError } from './errors.js'

export type Env = Readonly<Record<string, string | undefined>>

export interface ProfileDeps {
  readonly env: Env
  readonly files: Pick<Files, 'readFile'>
}

export interface Profile {
  readonly name: string
  /**
   * The fields of the profile, or undefined if neither file has it. A nested field has a name such
   * as `s3.endpoint_url`.
   */
  readonly fields: Env | undefined
  /** The fields of the `[services NAME]` section that the profile refers to. */
  readonly services: Env | undefined
  /** The options that make a credential provider of the SDK use this profile. */
  readonly sdkOptions: { profile: string; filepath: string; configFilepath: string }
}

/** Reads both files anew, because another program may have renewed the credentials in them. */
export async function readProfile({ env, files }: ProfileDeps): Promise<Profile> {
  const name = env.AWS_PROFILE || env.AWS_DEFAULT_PROFILE || 'default'
  const home = env.HOME || env.USERPROFILE || getHomeDir()
  const expandHome = (file: string): string =>
    file.startsWith('~/') ? path.join(home, file.slice(2)) : file
  const filepath = expandHome(env.AWS_SHARED_CREDENTIALS_FILE || '~/.aws/credentials')
  const configFilepath = expandHome(env.AWS_CONFIG_FILE || '~/.aws/config')
  // The SDK would read each file only once in a process, and would ignore one that it cannot read.
  const credentials = normalizeIni(await readOptionalFile(filepath, files), { isConfigFile: false })
  const config = normalizeIni(await readOptionalFile(configFilepath, files), { isConfigFile: true })
  externalDataInterceptor.interceptFile(filepath, credentials)
  externalDataInterceptor.interceptFile(configFilepath, config)
  // The SSO provider opens AWS_CONFIG_FILE without expanding `~/`.
  if (env.AWS_CONFIG_FILE) externalDataInterceptor.interceptFile(env.AWS_CONFIG_FILE, config)
  const sdkOptions = { profile: escapeName(name), filepath, configFilepath }
  const sections = await parseKnownFiles(sdkOptions)
  const fields = sections[sdkOptions.profile]
  const services = fields?.services ? sections[`services.${fields.services}`] : undefined
  if (fields?.services && services === undefined) {
    const problem = `${configFilepath} has no section [services ${fields.services}]`
    throw new BucketError(`${problem}, which the profile "${name}" names`, { code: 'EINVAL' })
  }
  return { name, fields, services, sdkOptions }
}

async function readOptionalFile(file: string, files: ProfileDeps['files']): Promise<string> {
  try {
    return (await files.readFile(file)).toString()
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ENOTDIR') return ''
    throw new BucketError(formatSystemError('open', file, cause), { code: 'EINVAL', cause })
  }
}

/**
 * Rewrites the spellings that the AWS CLI accepts and the SDK silently skips: field names in upper
 * case, blanks around a section name, and profile names with spaces.
 */
function normalizeIni(text: string, { isConfigFile }: { isConfigFile: boolean }): string {
  const normalizeSection = (section: string): string => {
    const heading = section.replaceAll(/["']/g, '').trim().replaceAll(/\s+/g, ' ')
    if (!isConfigFile || heading === 'default') return `[${escapeName(heading)}]`
    const [, type = 'profile', name = heading] = /^(\S+) (.*)$/.exec(heading) ?? []
    return `[${type} ${escapeName(name)}]`
  }
  return text
    .replaceAll(/\r\n?/g, '\n')
    .replaceAll(/^\s*\[([^\]\n]*)\]/gm, (_, section: string) => normalizeSection(section))
    .replaceAll(/^[ \t]*\w+(?=[ \t]*=)/gm, (field) => field.toLowerCase())
    .replaceAll(/(?<=^source_profile *= *)\S+( [^\s#;]+)*/gm, escapeName)
}

/** Percent-encodes the characters that the SDK does not accept in the name of a profile. */
const escapeName = (name: string): string => name.replaceAll(/[^\w@+.%:/-]+/g, encodeURIComponent)
