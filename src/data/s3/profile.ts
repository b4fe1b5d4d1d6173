// This module reads the profiles in ~/.aws/config and ~/.aws/credentials as the AWS CLI does, and
// also by the more lenient rules of the AWS SDK.
import querystring from 'node:querystring'
import { externalDataInterceptor, parseKnownFiles } from '@smithy/core/config'
import type { Files } from '../../platform/files/files.js'
import { GeneralError } from '../../platform/operating-error.js'
import { formatSystemError } from '../../platform/system-error.js'
import { BucketError } from './errors.js'
import { expandPath } from './expand-path.js'
import {
  escapeName,
  formatFieldValue,
  formatSections,
  type Section,
  splitSections,
  stripComment,
} from './ini-sections.js'

export type Env = Readonly<Record<string, string | undefined>>

export interface ProfileDeps {
  readonly env: Env
  readonly files: Pick<Files, 'readFile'>
}

/** The names under which the SDK finds the content of the two files. */
interface SdkFiles {
  readonly filepath: string
  readonly configFilepath: string
}

/** The profiles that the AWS CLI sees in each file, by their escaped names. */
export interface CliProfiles {
  readonly configFile: Readonly<Record<string, Env>>
  readonly credentialsFile: Readonly<Record<string, Env>>
  readonly sdkFiles: SdkFiles
}

/** The selected profile. Only `cliProfiles` leaves out the sections that the AWS CLI ignores. */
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
  readonly sdkOptions: SdkFiles & { profile: string }
  readonly cliProfiles: CliProfiles
  /** A sentence for each section of this profile that the AWS CLI ignores. */
  readonly warnings: readonly string[]
}

/** Reads both files anew, because another program may have renewed the credentials in them. */
export async function readProfile(deps: ProfileDeps): Promise<Profile> {
  const { env } = deps
  // This is the order of the AWS CLI 2. The botocore library alone has the opposite one.
  const name = env.AWS_PROFILE || env.AWS_DEFAULT_PROFILE || 'default'
  const filepath = await expandPath(env.AWS_SHARED_CREDENTIALS_FILE || '~/.aws/credentials', deps)
  const configFilepath = await expandPath(env.AWS_CONFIG_FILE || '~/.aws/config', deps)
  const credentials = await loadFile(filepath, { isConfigFile: false }, deps)
  const config = await loadFile(configFilepath, { isConfigFile: true }, deps)
  // The SDK's clients open AWS_CONFIG_FILE without expanding it.
  if (env.AWS_CONFIG_FILE) externalDataInterceptor.interceptFile(env.AWS_CONFIG_FILE, config.text)
  const sdkOptions = { profile: escapeName(name), filepath, configFilepath }
  const sections = await parseKnownFiles(sdkOptions)
  const cliProfiles = {
    configFile: profilesOf(config.accepted),
    credentialsFile: profilesOf(credentials.accepted),
    sdkFiles: { filepath: credentials.cliFile, configFilepath: config.cliFile },
  }
  const sdkFields = sections[sdkOptions.profile]
  const fields = sdkFields && {
    ...sdkFields,
    ...cliProfiles.configFile[sdkOptions.profile],
    ...cliProfiles.credentialsFile[sdkOptions.profile],
  }
  const services = sdkFields?.services ? sections[`services.${sdkFields.services}`] : undefined
  if (fields?.services && services === undefined) {
    const section = quoteName(formatFieldValue(querystring.unescape(fields.services)))
    const problem = `${configFilepath} has no section [services ${section}]`
    throw new BucketError(`${problem}, which the profile "${name}" refers to`, { code: 'EINVAL' })
  }
  const warningsFor = (file: string, ignored: readonly Section[], heading: string): string[] =>
    ignored
      .filter((section) => section.type === 'profile' && section.name === name)
      .map((section) => `the AWS CLI ignores [${section.heading}] in ${file}`)
      .map((problem) => `${problem}: move its fields into one section [${heading}]`)
  const configHeading = `profile ${quoteName(name)}`
  const warnings = [
    ...warningsFor(configFilepath, config.ignored, configHeading),
    ...warningsFor(filepath, credentials.ignored, name),
  ]
  return { name, fields, services, sdkOptions, cliProfiles, warnings }
}

/**
 * Gives the SDK two versions of a file: all sections under its own name, and those that the AWS CLI
 * reads under the name `cliFile`. The SDK would read a file only once in a process, and would
 * ignore one that it cannot read.
 */
async function loadFile(file: string, kind: { isConfigFile: boolean }, { files }: ProfileDeps) {
  const sections = splitSections(await readOptionalFile(file, files), kind)
  const ignored = sections.filter(({ isIgnoredByCli }) => isIgnoredByCli)
  const accepted = sections.filter(({ isIgnoredByCli }) => !isIgnoredByCli)
  // Neither the AWS CLI nor the SDK reads a [default] that a later [profile default] replaces.
  const hasLongDefault = accepted.some(
    ({ name, heading }) => name === 'default' && heading !== name,
  )
  const tolerated = ignored.filter(({ heading }) => !(hasLongDefault && heading === 'default'))
  const text = formatSections([...tolerated, ...accepted], { ...kind, isLenient: true })
  const cliFile = `${file} (AWS CLI ${kind.isConfigFile ? 'config' : 'credentials'})`
  externalDataInterceptor.interceptFile(file, text)
  externalDataInterceptor.interceptFile(
    cliFile,
    formatSections(accepted, { ...kind, isLenient: false }),
  )
  return { text, cliFile, accepted, ignored }
}

const quoteName = (name: string): string => (name.includes(' ') ? `"${name}"` : name)

const profilesOf = (sections: readonly Section[]): Record<string, Env> =>
  Object.fromEntries(
    sections
      .filter(({ type }) => type === 'profile')
      .map(({ name, fields }) => [escapeName(name), fields]),
  )

/** Reads the file that a field names. If it does not exist, the field may end with a comment. */
export async function readFileOfField(value: string, files: ProfileDeps['files']): Promise<Buffer> {
  // The error of the file system would quote the further lines.
  if (value.includes('\n')) throw new GeneralError('the file name has more than one line')
  return files.readFile(value).catch((error: unknown) => {
    const file = stripComment(value)
    if (file === value) throw error
    return files.readFile(file)
  })
}

export async function readOptionalFile(file: string, files: ProfileDeps['files']): Promise<string> {
  try {
    return (await files.readFile(file)).toString()
  } catch (cause) {
    const { code } = cause as NodeJS.ErrnoException
    if (code === 'ENOENT' || code === 'ENOTDIR') return ''
    throw new BucketError(formatSystemError('open', file, cause), { code: 'EINVAL', cause })
  }
}
