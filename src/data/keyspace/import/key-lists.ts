// This module parses the JSON documents that list the full keys of a store: the output of
// `get -w json`, and the exports of Consul.
import {
  type DocumentNode,
  decodeBase64,
  type ImportEntry,
  type ListNode,
  type MappingNode,
  type MistakeListener,
  notAMappingMessage,
  type ScalarNode,
  toJson,
  WrittenProblem,
} from '../../documents/document.js'
import type { InputFormat } from '../../documents/input-format.js'
import { invalidLeaseMessage, parseLeaseField } from '../export/lease-field.js'
import { isDumpItem, isPrintableText } from './dump-items.js'
import type { KeyEntry } from './entry-source.js'

type JsonObject = Readonly<Record<string, unknown>>

const isObject = (value: unknown): value is JsonObject =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

const rangeResponseFields = ['header', 'kvs', 'more', 'count']

/** Matches an object whose first field is one of `rangeResponseFields`. A tool may sort them. */
export const getOutputStartPattern = /^\s*\{\s*"(header|kvs|more|count)"\s*:/

/** Matches a start that a file of settings is very unlikely to have. */
const damagedOutputPattern = /^\s*\{\s*"header"\s*:\s*\{\s*("cluster_id"|[^{}]*\}\s*,\s*"kvs"\s*:)/

interface DumpOptions {
  /** The format that the user chose, if any. */
  readonly format?: InputFormat | undefined
  readonly onMistake?: MistakeListener | undefined
}

/**
 * Parses the output of `get -w json`. Returns undefined for any other text, including settings
 * that have a field named `header`.
 * @throws WrittenProblem
 */
export function parseGetOutput(
  text: string,
  { format, onMistake }: DumpOptions = {},
): KeyEntry[] | undefined {
  const response = parseResponse(text)
  if (response === undefined) return undefined
  const { header, more } = response
  // For an empty range, `jq '{kvs}'` prints null.
  const kvs = response.kvs ?? []
  const isFromEtcd = isObject(header) && isEtcdHeader(Object.keys(header))
  const isRange = Object.keys(response).every((name) => rangeResponseFields.includes(name))
  if (!isRange || !Array.isArray(kvs) || !kvs.every(isKeyValue)) {
    if (!isFromEtcd) return undefined
    throw new WrittenProblem(
      1,
      'this etcd response cannot be imported; only the output of `get -w json` can',
    )
  }
  if (!isRangeResponse(response, kvs, format)) return undefined
  if (more === true)
    onMistake?.(
      new WrittenProblem(
        1,
        'the file was saved from `get --limit` and lacks some keys; ' +
          'save it again without --limit',
      ),
    )
  return kvs.map((kv) => {
    const lease = parseLeaseField(kv.lease, 10)
    if (lease === undefined) throw new WrittenProblem(1, invalidLeaseMessage)
    return { key: decodeField(kv.key), value: decodeField(kv.value), lease, line: 1 }
  })
}

/** Tells a response from settings whose fields have the same names. */
function isRangeResponse(
  response: JsonObject,
  kvs: readonly JsonObject[],
  format: InputFormat | undefined,
): boolean {
  const { header } = response
  if (!isObject(header)) {
    if (kvs.length === 0) return response.kvs === null && !header && !response.count
    return kvs.some((kv) => isDumpItem(kv, { position: 'kvs', format }))
  }
  const isEmptyList = 'kvs' in response && Object.keys(header).length === 0
  return 'cluster_id' in header || 'revision' in header || isEmptyList || kvs.length > 0
}

const isEtcdHeader = (names: readonly string[]): boolean =>
  names.includes('cluster_id') && names.includes('member_id')

/** Returns the fields of a mapping, with the text of each scalar. Others have no value. */
function scalarFields(node: DocumentNode): JsonObject {
  const fields = node.kind === 'names' ? [...node.values] : []
  return Object.fromEntries(
    fields.map(([name, value]) => [name, value.kind === 'text' ? value.text : undefined]),
  )
}

/** @throws WrittenProblem if the document is one item of `get -w json`, as from `jq '.kvs[0]'` */
export function refuseLoneDumpItem(root: MappingNode, { format }: DumpOptions): void {
  if (!isDumpItem(scalarFields(root), { position: 'document', format })) return
  const advice = 'write it on one line, as `jq -c` does, or pass --format to import it as settings'
  throw new WrittenProblem(root.line, `this is one item of \`get -w json\`; ${advice}`)
}

/**
 * Like `parseGetOutput`, for output that a script has converted to YAML, or given further fields.
 * @throws WrittenProblem
 */
export function parseGetDocument(root: MappingNode, options: DumpOptions): KeyEntry[] | undefined {
  const { format } = options
  const kvs = root.values.get('kvs')
  const header = root.values.get('header')
  const hasHeader =
    [...root.values.keys()].every((name) => rangeResponseFields.includes(name)) &&
    header?.kind === 'names' &&
    isEtcdHeader([...header.values.keys()])
  const hasItems =
    kvs?.kind === 'list' &&
    kvs.items.some((it) => isDumpItem(scalarFields(it), { position: 'kvs', format }))
  if (!hasHeader && !hasItems) return undefined
  const values = new Map([...root.values].filter(([name]) => rangeResponseFields.includes(name)))
  return parseGetOutput(toJson({ ...root, values }), options)
}

/** Returns whether settings may be the output of `get` from which a filter has removed all keys. */
export const mayBeEmptyDump = (entries: readonly ImportEntry[]): boolean =>
  entries.every(({ key }) => rangeResponseFields.includes(`${key}`)) &&
  entries.some(({ key, value }) => `${key}` === 'kvs' && /^(\[\]|null)$/.test(`${value}`))

const listFields = [
  ...rangeResponseFields,
  'keys',
  'from',
  'prefix',
  'separator',
  'revision',
  'end',
]

/**
 * Returns whether settings may be an export or the output of `get` from which a filter has removed
 * the signs of its origin, as `yq '{keys}'` does.
 */
export function mayBeFilteredList({ values }: MappingNode): boolean {
  const list = values.get('keys') ?? values.get('kvs')
  const isPair = (item: DocumentNode): boolean =>
    item.kind === 'names' && item.values.has('key') && item.values.has('value')
  const hasPairs = list?.kind === 'list' && list.items.some(isPair)
  return hasPairs && [...values.keys()].every((name) => listFields.includes(name))
}

const isKeyValue = (kv: unknown): kv is JsonObject => isObject(kv) && typeof kv.key === 'string'

/** Matches a lease ID that is a number. `JSON.parse` would round it, unless it is quoted. */
const numericLeasePattern = /("lease"\s*:\s*)(-?\d+)(?=\s*[,}])/g

function parseResponse(text: string): JsonObject | undefined {
  if (!getOutputStartPattern.test(text)) return undefined
  try {
    return JSON.parse(text.replace(numericLeasePattern, '$1"$2"'))
  } catch {
    if (!damagedOutputPattern.test(text)) return undefined
    throw new WrittenProblem(1, 'the output of `get -w json` is corrupt: it is not valid JSON')
  }
}

/** `get` omits an empty value. */
function decodeField(field: unknown): Buffer {
  const base64 = field ?? ''
  const bytes = typeof base64 === 'string' ? decodeBase64(base64) : undefined
  if (bytes !== undefined) return bytes
  const advice = "write decoded items one per line, as `jq -c '.kvs[]'` does"
  throw new WrittenProblem(
    1,
    `not valid output of \`get -w json\`: a key or value is not base64; ${advice}`,
  )
}

/**
 * Parses the output of `consul kv export`, `[{"key":"app/host","flags":0,"value":"ZGIx"}]`, or a
 * response of Consul's API, which names the fields `Key`, `Flags` and `Value`.
 * @throws WrittenProblem
 */
export function parseConsulExport({ items, line }: ListNode): KeyEntry[] {
  if (items.some(({ kind }) => kind !== 'names')) throw new WrittenProblem(line, notAMappingMessage)
  const isForConsul =
    items.some((item) => consulField(item, 'flags') !== undefined) || hasOnlyEncodedValues(items)
  return items.map((item) => {
    const key = consulField(item, 'key')
    if (key === undefined || !isForConsul) throw new WrittenProblem(item.line, otherListMessage)
    const bytes = decodeConsulField(consulField(item, 'value'))
    if (key.text !== '' && bytes)
      return { key: Buffer.from(key.text), value: bytes, lease: 0n, line: item.line }
    const problem = key.text === '' ? 'the key is empty' : `the value of ${key.text} is not base64`
    throw new WrittenProblem(item.line, problem)
  })
}

const otherListMessage =
  'a top-level list can be imported only in the format of `consul kv export`, with plain keys ' +
  'and base64 values. If it has that format, add "flags":0 to an item; if the values are plain ' +
  'text, write one {"key":…,"value":…} line per key instead'

/**
 * Recognizes Consul's format without its optional field `flags`. A word such as `blog` may be the
 * base64 of text by chance, but hardly one that is longer or padded. In the items of `get -w json`,
 * the keys are encoded too.
 */
function hasOnlyEncodedValues(items: readonly DocumentNode[]): boolean {
  const isEncoded = (field: ScalarNode | undefined): boolean => {
    const bytes = decodeConsulField(field)
    return bytes !== undefined && isPrintableText(bytes)
  }
  const values = items.map((item) => consulField(item, 'value'))
  const texts = values.flatMap((it) => (it?.literal !== 'null' && it?.text) || [])
  const hasEvidence = texts.length === 0 || texts.some((it) => it.length > 4 || it.endsWith('='))
  const hasPlainKey = !items.every((item) => isEncoded(consulField(item, 'key')))
  return values.every(isEncoded) && hasEvidence && hasPlainKey
}

const decodeConsulField = (field: ScalarNode | undefined): Buffer | undefined =>
  field?.literal === 'null' ? Buffer.alloc(0) : field && decodeBase64(field.text)

function consulField(item: DocumentNode, name: string) {
  if (item.kind !== 'names') return undefined
  const capitalizedName = name.replace(/^./, (letter) => letter.toUpperCase())
  const field = item.values.get(name) ?? item.values.get(capitalizedName)
  return field?.kind === 'text' ? field : undefined
}
