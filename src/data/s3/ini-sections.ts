// This module decides which sections of an AWS configuration file the AWS CLI reads, and which
// fields they have. It also formats them for the AWS SDK, whose parser has other rules.
import { parseIni } from './ini-parser.js'

export type Fields = Readonly<Record<string, string>>

export interface Section {
  /** The text between the brackets, as written. */
  readonly heading: string
  /** `profile`, `sso-session` or `services`. */
  readonly type: string
  readonly name: string
  /** The text after the heading, as written. */
  readonly body: string
  /** The fields that are not empty, including those that `[DEFAULT]` supplies. */
  readonly fields: Fields
  /** Whether the AWS CLI skips the section, for its spelling or because a later one replaces it. */
  readonly isIgnoredByCli: boolean
}

/** In a config file, every heading but `[default]` has a type, and quotes a name with spaces. */
const configHeadingPattern = /^(default|(profile|sso-session|services)\s+(\S+|".*"|'.*')\s*)$/

const sharedHeading = 'DEFAULT'

/** Matches the fields whose values are invalid with a space. */
const singleWordFieldPattern =
  /^(s3\.)?(region|endpoint_url|addressing_style|role_arn|aws_access_key_id)$/

/** In these fields, ` #` and ` ;` may be part of the value, so the code that uses one decides. */
const freeTextFields = [
  'credential_process',
  'aws_secret_access_key',
  'ca_bundle',
  'web_identity_token_file',
]

/** The AWS CLI has no comments after a value, but the SDK has, and installations rely on that. */
export const stripComment = (value: string): string => value.replace(/[ \t]+[#;].*/, '')

/** Formats a value for a message, without its further lines, which may be a misindented secret. */
export const formatFieldValue = (value: string): string =>
  value.replace(/\n.*/s, ' (continued by an indented line)')

export function splitSections(
  text: string,
  { isConfigFile }: { isConfigFile: boolean },
): Section[] {
  const parsed = parseIni(text)
  const shared = parsed.filter(({ heading }) => heading === sharedHeading)
  const sharedFields = shared.map(({ ownFields }) => ownFields)
  const sections = parsed.map(({ heading, body, ownFields }) => {
    const plain = heading.replaceAll(/["']/g, '').trim().replaceAll(/\s+/g, ' ')
    const [, type = 'profile', name = plain] = (isConfigFile && /^(\S+) (.*)$/.exec(plain)) || []
    const isWellSpelled = isConfigFile ? configHeadingPattern.test(heading) : heading === plain
    const fields = mergeFields([...sharedFields, ownFields])
    return {
      heading,
      type,
      name,
      body,
      fields,
      isValid: isWellSpelled && heading !== sharedHeading,
    }
  })
  return sections.map(({ isValid, ...section }, index) => {
    const isReplaced = sections
      .slice(index + 1)
      .some((later) => later.isValid && later.type === section.type && later.name === section.name)
    return { ...section, isIgnoredByCli: !isValid || isReplaced }
  })
}

/** Later fields win. A field such as `s3` is replaced with all of its nested fields. */
function mergeFields(layers: readonly Fields[]): Fields {
  const outerName = (name: string): string => name.replace(/\..*/, '')
  let entries: [string, string][] = []
  for (const layer of layers) {
    const replaced = new Set(Object.keys(layer).map(outerName))
    const kept = entries.filter(([name]) => !replaced.has(outerName(name)))
    entries = [...kept, ...Object.entries(layer)]
  }
  return Object.fromEntries(
    entries
      .map(([name, value]) => [name, normalizeValue(name, value)])
      .filter(([, value]) => value !== ''),
  )
}

function normalizeValue(name: string, written: string): string {
  if (freeTextFields.includes(name)) return written
  const value = stripComment(` ${written}`).trim()
  if (name === 'source_profile' || name === 'services') return escapeName(value)
  return singleWordFieldPattern.test(name) ? value.replace(/\s.*/s, '') : value
}

/**
 * Formats sections for the SDK, which merges those of the same name. Later fields win. With
 * `isLenient`, the SDK's own reading of each body overrides `fields`.
 */
export function formatSections(
  sections: readonly Section[],
  { isConfigFile, isLenient }: { isConfigFile: boolean; isLenient: boolean },
): string {
  const format = ({ type, name, body, fields, isIgnoredByCli }: Section): string =>
    [
      `[${isConfigFile ? `${type} ` : ''}${escapeName(name)}]`,
      // The SDK drops a section without fields, but an empty profile is not a missing one.
      isIgnoredByCli ? '' : 'exists = true',
      ...Object.entries(fields).map(([field, value]) => `${field} = ${value.split('\n')[0]}`),
      isLenient ? `${respell(body)}\n` : '',
    ].join('\n')
  return sections.map(format).join('')
}

/** Rewrites the spellings that the SDK's parser would silently skip. */
const respell = (body: string): string =>
  body
    .replaceAll(/^([ \t]*\w+)[ \t]*[=:]/gm, (_, field: string) => `${field.toLowerCase()} =`)
    .replaceAll(/(?<=^(?:source_profile|services) = *)\S+( [^\s#;]+)*/gm, escapeName)

/** Percent-encodes the characters that the SDK does not accept in the name of a profile. */
export const escapeName = (name: string): string =>
  name.replaceAll(/[^\w@+.%:/-]+/g, encodeURIComponent)
