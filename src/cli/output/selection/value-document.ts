// This module decides whether a stored value has fields, is plain text, or cannot be read.
import type { readYamlValue } from '../../../data/documents/yaml-value.js'
import { isEncrypted } from '../../../data/kubernetes/encryption-header.js'
import { JsonText } from '../../../data/values/json-text.js'
import { textOf } from '../../../data/values/value-kind.js'
import { bufferView } from '../../../protocol/etcd/quote.js'
import type { StoredValue } from '../columns/column.js'
import type { Decode, Value } from '../columns/value.js'

export interface DocumentParsers {
  readonly decode: Decode
  /** Without it, YAML is plain text. */
  readonly readYaml?: typeof readYamlValue | undefined
}

/** The parser is large, so only a line that names a path in the values loads it. */
export const loadYamlReader = async (): Promise<typeof readYamlValue> =>
  (await import('../../../data/documents/yaml-value.js')).readYamlValue

/** Plain text has neither a document nor a problem. */
export interface DocumentReading {
  readonly document?: Value
  /** Why the fields are unknown, as in `is not valid JSON`. */
  readonly problem?: string
  /** If it is set, the problem concerns only the paths that begin with one of these names. */
  readonly names?: readonly string[]
}

export const noDocument: DocumentReading = {}

/** A template begins with `{{`. A byte order mark and UTF-16 do not make JSON plain text. */
const objectStartPattern = /^(?:\xef\xbb\xbf|\xff\xfe|\xfe\xff)?[ \t\r\n\0[]*\{(?!\0?\{)/
/** This is the start of an object, or of a list of objects, that was encoded twice. */
const quotedObjectPattern = /^"(?:[ []|\\[nrt])*\{(?: |\\[nrt])*\\"/
const objectStartBytesMax = 256

const noKey = new Uint8Array()

export function readDocument(
  stored: StoredValue,
  { decode, readYaml }: DocumentParsers,
): DocumentReading {
  // Each read of a view's key or value creates a buffer, and only decryption needs the key.
  const { value } = stored
  const document = decode(value, isEncrypted(value) ? stored.key : noKey)
  if (typeof document === 'object') return { document }
  if (document) return { problem: `is unreadable (${document})` }
  // Broken JSON is often valid YAML with other values, so it is recognized first, as in `import`.
  const start = bufferView(value).toString('latin1', 0, objectStartBytesMax)
  if (objectStartPattern.test(start)) return { problem: 'is not valid JSON' }
  if (quotedObjectPattern.test(start)) return { problem: 'is JSON inside a string' }
  const text = textOf(value)
  // A compressed value or a record of another format may have fields.
  if (text === undefined) return { problem: 'has a value that is binary or not UTF-8' }
  const yaml = readYaml?.(text)
  if (yaml === undefined) return noDocument
  if (yaml instanceof JsonText) return { document: yaml }
  return { problem: 'is not a single valid YAML document', names: yaml.names }
}

/** Returns why the field at a path is unknown, if it is. No line of YAML has an index. */
export function problemAt({ problem, names }: DocumentReading, path: readonly string[]) {
  if (names === undefined) return problem
  const name = path.find((it) => !/^\d+$/.test(it)) ?? '*'
  return name === '*' || names.includes(name) || names.includes(path[0] ?? '') ? problem : undefined
}
