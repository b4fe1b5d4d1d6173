// This module implements --decode, which interprets a stored value as a Kubernetes object, JSON,
// text or binary data. The formats that print rows, such as jsonl and yaml, get a structured value,
// and the simple format gets human-readable text. The module is loaded lazily.

import { decryptValue, type EncryptionKeys } from '../../data/kubernetes/encryption.js'
import { describeEncryptionHeader, isEncrypted } from '../../data/kubernetes/envelope.js'
import { isJsonObject, type Json, parseExactJson } from '../../data/kubernetes/json.js'
import {
  decodeKubernetesObject,
  decodeKubernetesType,
  isKubernetesObject,
} from '../../data/kubernetes/object.js'
import { bufferView, isPrintable } from '../../protocol/etcd/quote.js'
import type { Decode, Value } from './value.js'
import { formatYaml } from './yaml.js'

/** The functions that decode stored values for commands with --decode. */
export interface ValueDecoder {
  /**
   * Returns the object that the value contains, or a string that describes an encrypted or damaged
   * value. Returns undefined if the value has no decoded form.
   */
  readonly decode: (value: Uint8Array, key: Uint8Array) => Json | undefined
  /** Like `decode`, for a comparison that a person reads: `managedFields` may be hidden. */
  readonly decodeForDisplay: Decode
  /**
   * Renders the value as lines that each end with a newline. Kubernetes objects look as kubectl
   * prints them. `onUnreadable` is called if the value is encrypted or damaged.
   */
  readonly renderText: (value: Uint8Array, key: Uint8Array, onUnreadable?: () => void) => string
  /** Returns the plaintext of an encrypted value, or the value itself if there is no key for it. */
  readonly decrypt: (value: Buffer, key: Buffer) => Buffer
}

export interface DecoderOptions {
  /** The Kubernetes API server's keys for values that it has encrypted. */
  readonly keys?: EncryptionKeys
  /**
   * Whether text and comparisons include `metadata.managedFields`, which makes up half of most
   * objects. The default is what scripts depend on: only the YAML of an object omits it.
   */
  readonly managedFields?: 'shown' | 'hidden' | undefined
}

export function createValueDecoder({
  keys = [],
  managedFields,
}: DecoderOptions = {}): ValueDecoder {
  /** Returns the plaintext of a value, or a string that explains why it cannot be decrypted. */
  const tryDecrypt = (value: Uint8Array, key: Uint8Array): Uint8Array | string => {
    if (keys.length === 0 || !isEncrypted(value)) return value
    try {
      return decryptValue(bufferView(value), bufferView(key), keys)
    } catch (error) {
      if (error instanceof RangeError) return error.message
      throw error
    }
  }
  const decode = (value: Uint8Array, key: Uint8Array): Json | undefined => {
    const plaintextOrError = tryDecrypt(value, key)
    return typeof plaintextOrError === 'string' ? plaintextOrError : decodeValue(plaintextOrError)
  }
  return {
    decode,
    decodeForDisplay(value, key) {
      const decoded = decode(value, key)
      return managedFields === 'hidden' && decoded ? withoutManagedFields(decoded) : decoded
    },
    renderText(value, key, onUnreadable) {
      const plaintextOrError = tryDecrypt(value, key)
      if (typeof plaintextOrError !== 'string')
        return renderDecodedValue(plaintextOrError, { managedFields, onUnreadable })
      onUnreadable?.()
      return `${plaintextOrError}\n`
    },
    decrypt(value, key) {
      const plaintextOrError = tryDecrypt(value, key)
      return typeof plaintextOrError === 'string' ? value : bufferView(plaintextOrError)
    },
  }
}

/**
 * Returns the object that a value contains, or a description of an encrypted or damaged value.
 * Returns undefined for any other value.
 */
export const decodeValue = (bytes: Uint8Array): Json | undefined =>
  parseObject(bytes) ?? describeUnreadable(bytes)

/** Implements `ValueDecoder.renderText` for a value that needs no decryption. */
export function renderDecodedValue(
  bytes: Uint8Array,
  {
    managedFields,
    onUnreadable,
  }: Pick<DecoderOptions, 'managedFields'> & { onUnreadable?: (() => void) | undefined } = {},
): string {
  const object = parseObject(bytes)
  if (object !== undefined) {
    const isYaml = isKubernetesObject(bytes)
    const isHidden = managedFields === undefined ? isYaml : managedFields === 'hidden'
    const shown = isHidden ? withoutManagedFields(object) : object
    return isYaml ? formatYaml(shown) : `${formatIndentedJson(shown)}\n`
  }
  const description = describeUnreadable(bytes)
  if (description !== undefined) {
    onUnreadable?.()
    return `${description}\n`
  }
  return renderBytes(bytes)
}

/** Renders bytes without interpreting them: as text, or as a hex dump if they are binary. */
export function renderBytes(bytes: Uint8Array): string {
  if (!isText(bytes)) return hexDump(bytes)
  const text = bufferView(bytes).toString()
  return text.endsWith('\n') ? text : `${text}\n`
}

/**
 * Returns the type of a Kubernetes object, such as `policy/v1beta1 PodDisruptionBudget`, or
 * `encrypted` if it cannot be determined without decryption. Returns undefined for other values,
 * including custom resources, which are stored as JSON.
 */
export function kubernetesTypeOf(bytes: Uint8Array): string | undefined {
  if (isEncrypted(bytes)) return 'encrypted'
  if (!isKubernetesObject(bytes)) return undefined
  const { apiVersion, kind } = decodeKubernetesType(bytes)
  return `${apiVersion} ${kind}`
}

function withoutManagedFields(object: Json): Json {
  if (!isJsonObject(object) || !isJsonObject(object.metadata) || !object.apiVersion) return object
  const { managedFields: _, ...metadata } = object.metadata
  return { ...object, metadata }
}

function parseObject(bytes: Uint8Array): Json | undefined {
  try {
    if (isKubernetesObject(bytes)) return decodeKubernetesObject(bytes).object
  } catch (error) {
    if (error instanceof RangeError) return undefined
    throw error
  }
  // A lone number or word is valid JSON, but most users regard it as text. Only a value that starts
  // with `{` or `[` is therefore parsed as JSON.
  const firstByte = bytes.find((byte) => byte > 0x20)
  const startsWithBracket = firstByte === 0x7b || firstByte === 0x5b
  return startsWithBracket ? parseExactJson(bufferView(bytes).toString()) : undefined
}

/** Describes a value that is encrypted or damaged. Returns undefined for any other value. */
function describeUnreadable(bytes: Uint8Array): string | undefined {
  if (isEncrypted(bytes)) {
    const { provider, version, keyName } = describeEncryptionHeader(bytes)
    return `encrypted by Kubernetes: provider ${provider} ${version}, key ${keyName}`
  }
  if (!isKubernetesObject(bytes)) return undefined
  try {
    decodeKubernetesObject(bytes)
    return undefined
  } catch (error) {
    if (error instanceof RangeError) return `a damaged object of Kubernetes: ${error.message}`
    throw error
  }
}

/** Returns whether the bytes are printable, also allowing tabs and line breaks. */
const isText = (bytes: Uint8Array): boolean =>
  isPrintable(
    bytes.some(isTabOrLineBreak) ? bytes.filter((byte) => !isTabOrLineBreak(byte)) : bytes,
  )

const isTabOrLineBreak = (byte: number): boolean => byte === 0x0a || byte === 0x09 || byte === 0x0d

/** Formats indented JSON. `JSON.stringify()` is not used because it cannot serialize a bigint. */
function formatIndentedJson(value: Json, indent = ''): string {
  if (typeof value === 'bigint') return String(value)
  if (typeof value !== 'object' || value === null) return JSON.stringify(value)
  const childIndent = `${indent}  `
  const isList = Array.isArray(value)
  const items = isList
    ? value.map((item: Json) => formatIndentedJson(item, childIndent))
    : Object.entries(value).map(
        ([name, child]) => `${JSON.stringify(name)}: ${formatIndentedJson(child, childIndent)}`,
      )
  const [open, close] = isList ? '[]' : '{}'
  if (items.length === 0) return `${open}${close}`
  return `${open}\n${items.map((item) => childIndent + item).join(',\n')}\n${indent}${close}`
}

const hexDumpLineBytes = 16

/**
 * Formats bytes as `hexdump -C` does:
 *
 *     00000000  6b 65 79 00 ff ...  |key..|
 */
function hexDump(bytes: Uint8Array): string {
  const lines: string[] = []
  for (let offset = 0; offset < bytes.length; offset += hexDumpLineBytes) {
    const line = bufferView(bytes.subarray(offset, offset + hexDumpLineBytes))
    const hexPairs = line
      .toString('hex')
      .replace(/../g, '$& ')
      .padEnd(hexDumpLineBytes * 3)
    const hex = `${hexPairs.slice(0, 24)} ${hexPairs.slice(24)}`
    const text = line.toString('latin1').replace(/[^\x20-\x7e]/g, '.')
    lines.push(`${offset.toString(16).padStart(8, '0')}  ${hex} |${text}|\n`)
  }
  return lines.join('')
}

/**
 * Returns a hint that suggests the `kubectl edit` command for a stored Kubernetes object, or
 * undefined if the value is not one.
 */
export function kubectlEditHint({
  key,
  value,
}: {
  key: Buffer
  value: Buffer
}): string | undefined {
  const hasKubernetesPrefix =
    value.toString('latin1', 0, 4) === 'k8s:' || value.indexOf('k8s\0') === 0
  const decoded = decodeValue(value)
  const kind = getField(decoded, 'kind')
  const metadata = getField(decoded, 'metadata')
  const [name, uid] = [getField(metadata, 'name'), getField(metadata, 'uid')]
  if (typeof kind !== 'string' || typeof name !== 'string') {
    return hasKubernetesPrefix ? 'use `kubectl edit`' : undefined
  }
  // Custom resources are stored as JSON. They are recognized by their uid and by a key that ends
  // with their name, both of which only the API server assigns.
  if (!hasKubernetesPrefix && (typeof uid !== 'string' || !key.toString().endsWith(`/${name}`))) {
    return undefined
  }
  const namespace = getField(metadata, 'namespace')
  const namespaceFlag =
    typeof namespace === 'string' && namespace !== '' ? ` --namespace ${namespace}` : ''
  return `use \`kubectl edit ${kind.toLowerCase()} ${name}${namespaceFlag}\``
}

const getField = (value: Value, name: string): Value =>
  typeof value === 'object' && value !== null && Object.hasOwn(value, name)
    ? (value as { readonly [name: string]: Value })[name]
    : undefined
