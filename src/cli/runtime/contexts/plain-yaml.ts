// This module reads the contexts file if it has only the YAML that `context set` usually writes:
// nested block mappings, unquoted values on one line, flow sequences of such values, and comments.
// Loading the YAML library would take longer than a whole `get`.
//
// It is an optimization only. It reports no errors, and leaves every other text to `document.ts`.
// A property test checks that both give the same result.

import type { ContextsContent } from './content.js'

/**
 * A word of a plain scalar. It has no character that could be an indicator where it stands, such as
 * a leading `-` or a trailing `:`.
 */
const word = String.raw`[\w/.~](?:[\w/.~:=@+-]*[\w/.~=@+-])?`

const scalar = `${word}(?: -{0,2}${word})*`

const sequence = String.raw`\[(${word}(?:, ${word})*|)\]`

const entry = String.raw`([a-zA-Z0-9][\w.-]{0,99}):(?: +(?:(${scalar})|${sequence}))?`

/** The groups are the indentation, the key, a scalar value and the items of a sequence. */
const linePattern = new RegExp(String.raw`^( *)(?:${entry})? *(?:(?<=^| )#.*)?\r?$`)

interface Mapping {
  readonly indentation: number
  readonly path: readonly string[]
  readonly entries: Record<string, unknown>
}

/** Returns undefined unless `text` is valid YAML of the supported kind. */
export function parsePlainYaml(text: string): ContextsContent | undefined {
  const content: Record<string, unknown> = {}
  const linesByPath = new Map<string, number>()
  /** The mappings that contain the current line, the innermost one last. */
  const open: Mapping[] = [{ indentation: 0, path: [], entries: content }]
  /** The key of the previous entry if it has no value, so that a nested mapping may follow. */
  let emptyKey: string | undefined
  for (const [index, line] of text.split('\n').entries()) {
    const [, spaces, key, value, items] = linePattern.exec(line) ?? []
    if (spaces === undefined) return undefined
    if (key === undefined) continue
    const parent = open.at(-1)
    if (parent !== undefined && emptyKey !== undefined && spaces.length > parent.indentation) {
      const entries = {}
      parent.entries[emptyKey] = entries
      open.push({ indentation: spaces.length, path: [...parent.path, emptyKey], entries })
    }
    open.length = open.findIndex(({ indentation }) => indentation === spaces.length) + 1
    const mapping = open.at(-1)
    if (mapping === undefined || key in mapping.entries) return undefined
    mapping.entries[key] = value ?? items?.split(', ').filter(Boolean) ?? ''
    emptyKey = value === undefined && items === undefined ? key : undefined
    linesByPath.set(JSON.stringify([...mapping.path, key]), index + 1)
  }
  if (linesByPath.size === 0 || text.endsWith('\r')) return undefined
  const lineOf = (keys: readonly string[]): number =>
    keys.length === 0 ? 1 : (linesByPath.get(JSON.stringify(keys)) ?? lineOf(keys.slice(0, -1)))
  return { content, lineOf }
}
