// This module splits an AWS configuration file into sections, and decides which of them the AWS CLI
// reads. It rewrites the spellings that the AWS SDK's parser would silently skip.

export interface Section {
  /** The text between the brackets, as written. */
  readonly heading: string
  /** `profile`, `sso-session` or `services`. */
  readonly type: string
  readonly name: string
  readonly body: string
  /** Whether the AWS CLI skips the section, for its spelling or because a later one replaces it. */
  readonly isIgnoredByCli: boolean
}

/** In a config file, every heading but `[default]` has a type, and quotes a name with spaces. */
const configHeadingPattern = /^(default|(profile|sso-session|services)\s+(\S+|".*"|'.*')\s*)$/

export function splitSections(
  text: string,
  { isConfigFile }: { isConfigFile: boolean },
): Section[] {
  const texts = text.replaceAll(/\r\n?/g, '\n').split(/^(?=\s*\[[^\]\n]*\])/m)
  const sections = texts.flatMap((sectionText) => {
    const [, heading, body = ''] = /^\s*\[([^\]\n]*)\](.*)$/s.exec(sectionText) ?? []
    if (heading === undefined) return []
    const plain = heading.replaceAll(/["']/g, '').trim().replaceAll(/\s+/g, ' ')
    const [, type = 'profile', name = plain] = (isConfigFile && /^(\S+) (.*)$/.exec(plain)) || []
    const isValid = isConfigFile ? configHeadingPattern.test(heading) : heading === plain
    return [{ heading, type, name, body, isValid }]
  })
  return sections.map(({ isValid, ...section }, index) => {
    const isReplaced = sections
      .slice(index + 1)
      .some((later) => later.isValid && later.type === section.type && later.name === section.name)
    return { ...section, isIgnoredByCli: !isValid || isReplaced }
  })
}

/** Formats sections for the SDK, which merges those of the same name. Later fields win. */
export function formatSections(
  sections: readonly Section[],
  { isConfigFile }: { isConfigFile: boolean },
): string {
  const format = ({ type, name, body, isIgnoredByCli }: Section): string => {
    const fields = body
      .replaceAll(/^([ \t]*\w+)[ \t]*[=:]/gm, (_, field: string) => `${field.toLowerCase()} =`)
      .replaceAll(/(?<=^source_profile = *)\S+( [^\s#;]+)*/gm, escapeName)
    // The SDK drops a section without fields, but an empty profile is not a missing one.
    const marker = isIgnoredByCli ? '' : 'exists = true\n'
    return `[${isConfigFile ? `${type} ` : ''}${escapeName(name)}]\n${marker}${fields}\n`
  }
  return sections.map(format).join('')
}

/** Percent-encodes the characters that the SDK does not accept in the name of a profile. */
export const escapeName = (name: string): string =>
  name.replaceAll(/[^\w@+.%:/-]+/g, encodeURIComponent)
