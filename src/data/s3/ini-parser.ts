// This module parses an INI file by the rules of Python's `RawConfigParser`, which the AWS CLI
// uses. A comment takes a whole line, and a line that is indented further than a field continues
// its value. Where Python rejects the file, this parser skips the line or keeps the later value.

export interface IniSection {
  /** The text between the brackets, as written. */
  readonly heading: string
  /** The text after the heading, as written. */
  readonly body: string
  /** The section's own fields. A nested field has a name such as `s3.endpoint_url`. */
  readonly ownFields: Readonly<Record<string, string>>
}

/** A name may contain brackets, and text with brackets may follow the heading. */
const headingPattern = /^\[((?:\[[^\]]*\]|[^\]])*)\]/

export function parseIni(text: string): IniSection[] {
  const sections: { heading: string; lines: string[]; values: Map<string, string[]> }[] = []
  let field: { indent: number; lines: string[] } | undefined
  for (const line of text.split(/\r\n?|\n/)) {
    const content = line.trim()
    const indent = line.search(/\S/)
    const section = sections.at(-1)
    const isContinuation = field !== undefined && (content === '' || indent > field.indent)
    const [, heading] = (!isContinuation && headingPattern.exec(content)) || []
    if (heading !== undefined) {
      sections.push({ heading, lines: [], values: new Map() })
      field = undefined
      continue
    }
    section?.lines.push(line)
    if (/^[#;]/.test(content)) continue
    if (isContinuation) {
      field?.lines.push(content)
      continue
    }
    const [, name, value = ''] = /^(.+?)\s*[=:]\s*(.*)$/.exec(content) ?? []
    if (name === undefined) continue
    field = { indent, lines: [value] }
    section?.values.set(name.toLowerCase(), field.lines)
  }
  return sections.map(({ heading, lines, values }) => ({
    heading,
    body: lines.join('\n'),
    ownFields: Object.fromEntries([...values].flatMap(([name, lines]) => toFields(name, lines))),
  }))
}

/**
 * botocore reads a value that begins on the next line as nested fields. The SDK also does
 * so after a comment.
 */
function toFields(name: string, lines: readonly string[]): [string, string][] {
  const value = lines.join('\n').trimEnd()
  if (!/^([#;].*)?\n/.test(value)) return [[name, value]]
  return lines.slice(1).flatMap((line): [string, string][] => {
    const [, nestedName, nestedValue = ''] = /^(.+?)\s*=\s*(.*)$/.exec(line) ?? []
    return nestedName === undefined ? [] : [[`${name}.${nestedName}`, nestedValue]]
  })
}
