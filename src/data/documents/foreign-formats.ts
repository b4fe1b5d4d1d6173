// This module recognizes files in formats that tsctl does not read. It is used only after a parser
// has rejected a file, whose own error would name a detail instead of the cause.

export interface FileDescription {
  readonly file: string
  /** The accepted formats, for an error message. */
  readonly formats: string
  /** False if the file is known to have another format with `name = value` lines. */
  readonly mayBeToml?: boolean
  /** Whether the file should hold keys and values, so that it may be the output of `get`. */
  readonly holdsKeys?: boolean
}

/** Returns what `text` is and what to use instead, or undefined if its format is not recognized. */
export function describeForeignFormat(
  text: string,
  { file, formats, mayBeToml = true, holdsKeys = false }: FileDescription,
): string | undefined {
  if (mayBeToml && looksLikeToml(text, file))
    return `TOML and INI are not supported; use ${formats}`
  const advice = holdsKeys
    ? `use the output of \`export\` or \`get -w json\`, or write ${formats}`
    : `use ${formats}`
  if (looksLikeCsv(text, file))
    return `the input looks like CSV or TSV, which is not supported; ${advice}`
  if (looksLikeTable(text)) return `the input is a table, which is not supported; ${advice}`
  if (holdsKeys && /^\{\n[^{}]*"key(Base64)?"/.test(text) && text.includes('\n}\n{\n'))
    return 'the JSON is indented; write one object per line, as `jq -c` does'
  if (!holdsKeys || !looksLikeGetOutput(text)) return undefined
  const problem = 'the input looks like the plain output of `get`'
  return `${problem}, which does not mark where a value ends; ${advice}`
}

/** Detects TOML or INI by the file name, or by a `[section]` line and a `name = value` line. */
const looksLikeToml = (text: string, file: string): boolean =>
  /\.(toml|ini)$/i.test(file) ||
  (/^\[\[?[A-Za-z_][\w."' -]*\]\]?[ \t]*(#.*)?$/m.test(text) && /^[\w.-]+[ \t]*=/m.test(text))

/** The start of a text decides its format. The limit bounds the work of the patterns. */
const sampleCharactersMax = 4096

/** Matches a field in quotes, or one that cannot start a line of JSON, YAML or `.env`. */
const csvField = String.raw`(?:(?:"[^"]*")+|[^\s"'#[{:=,;-][^"\t\r\n:=,;]*)`

/** Matches two records that start with a field and the same delimiter, or a header alone. */
const csvStartPattern = new RegExp(String.raw`^${csvField}([,;\t])[^\n]*(?:\n${csvField}\1|\s*$)`)

/** Detects values that are separated by commas, semicolons or tabs, as spreadsheets save them. */
const looksLikeCsv = (text: string, file: string): boolean =>
  /\.[ct]sv$/i.test(file) || csvStartPattern.test(text.slice(0, sampleCharactersMax))

/** Detects the top border of a table, in ASCII or in Unicode. */
const looksLikeTable = (text: string): boolean => /^(\+-[-+]*\+|┌─[─┬]*┐)\r?\n/.test(text)

/** Detects the default output of `get`, in which each key is a line and its value follows. */
function looksLikeGetOutput(text: string): boolean {
  const lines = text.slice(0, sampleCharactersMax).split(/\r?\n/).slice(0, -1)
  const [firstKey = '', firstValue] = lines
  // Indented lines after a name are YAML that lacks a colon.
  if (firstValue === undefined || /^\s+\S/.test(firstValue)) return false
  // A value may have several lines, so only a path shows that the first line is a key.
  if (/^[\w.-]*\/[^\s:=]*$/.test(firstKey)) return true
  const isKey = (line: string): boolean => /^[\w/][^\s=]*(?<!:)$/.test(line)
  const isSetting = (line: string): boolean => /^[\w./-]+ *[:=](?!\/\/)/.test(line)
  const keys = lines.filter((_line, index) => index % 2 === 0)
  const values = lines.filter((_line, index) => index % 2 === 1)
  return keys.every(isKey) && !values.every(isSetting)
}
