// This module indents single-line JSON for editing, and converts it back to one line for writing.
// It uses no Node APIs, because the web UI also runs it in the browser.
import { compactSpacing, findJsonError, type JsonSpacing, JsonText } from './json-text.js'

interface EditableJson {
  /** The JSON, indented over several lines. */
  readonly text: string
  /**
   * Converts edited text back to one line, with the spacing of the original. Returns the original
   * if only white space has changed, and the edited text if it is no longer JSON.
   */
  toStored(edited: string): string
}

/**
 * The known styles of spacing in single-line JSON: no spaces (JavaScript, Go and jq), a space after
 * commas and colons (Python), and a space after colons only.
 */
const spacings: readonly JsonSpacing[] = [
  compactSpacing,
  { comma: ' ', colon: ' ' },
  { comma: '', colon: ' ' },
]

/**
 * Indents `original` for editing. Returns undefined if it is not a JSON object or array, or if it
 * already has several lines, whose formatting is left alone.
 */
export function indentForEditing(original: string): EditableJson | undefined {
  const line = original.trimEnd()
  const json = line.includes('\n') ? undefined : JsonText.parse(original)
  if (json === undefined) return undefined
  const ending = original.slice(line.length)
  const spacing = spacings.find((candidate) => json.toLine(candidate) === line.trimStart())
  const originalLine = json.toLine(spacing)
  return {
    text: json.toIndented() + ending,
    toStored(edited) {
      if (findJsonError(edited) !== undefined) return edited
      const editedLine = new JsonText(edited).toLine(spacing)
      return editedLine === originalLine ? original : editedLine + ending
    },
  }
}
