// This module implements --decode, which interprets a stored value as a Kubernetes object, JSON,
// text or binary data. The formats that print rows, such as jsonl and yaml, get a structured value,
// and the simple format gets human-readable text. The module is loaded lazily.

import type { EncryptionKeys } from '../../../data/kubernetes/encryption.js'
import {
  describeEncryptionHeader,
  isEncrypted,
} from '../../../data/kubernetes/encryption-header.js'
import { noBytes } from '../../../data/kubernetes/envelope.js'
import { isJsonObject, type Json, stringAt } from '../../../data/kubernetes/json.js'
import {
  decodeKubernetesObject,
  decodeKubernetesType,
  isKubernetesObject,
} from '../../../data/kubernetes/object.js'
import { isStoredByApiServer } from '../../../data/kubernetes/recognize.js'
import {
  tryParseObject,
  tryUnwrapValue,
  unwrapValue,
} from '../../../data/kubernetes/stored-object.js'
import { JsonText } from '../../../data/values/json-text.js'
import { classifyValue, textOf } from '../../../data/values/value-kind.js'
import { isInvalidData } from '../../../platform/operating-error.js'
import { bufferView } from '../../../protocol/etcd/quote.js'
import type { Decode } from '../columns/value.js'
import { formatYaml } from '../formats/yaml.js'

/** A Kubernetes object, a JSON value, or the description of an encrypted or damaged value. */
type Decoded = Json | JsonText

/** The functions that decode stored values for commands with --decode. */
export interface ValueDecoder {
  /**
   * Returns the object that the value contains, or a string that describes an encrypted or damaged
   * value. Returns undefined if the value has no decoded form.
   */
  readonly decode: (value: Uint8Array, key: Uint8Array) => Decoded | undefined
  /** Like `decode`, for a comparison that a person reads: `managedFields` may be hidden. */
  readonly decodeForDisplay: Decode
  /**
   * Renders the value as lines that each end with a newline. Kubernetes objects look as kubectl
   * prints them.
   */
  readonly renderText: (value: Uint8Array, key: Uint8Array) => string
  /**
   * Like `renderText`, but without needless escapes in JSON, so that `&` finds `\u0026`.
   * `onUnreadable` is called if the value is encrypted or damaged.
   */
  readonly searchableText: (value: Uint8Array, key: Uint8Array, onUnreadable: () => void) => string
  /** Decrypts and decompresses a value. Returns the value itself if that is not possible. */
  readonly unwrap: (value: Buffer, key: Buffer) => Buffer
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
  const decode = (value: Uint8Array, key: Uint8Array) => decodeStored({ key, value }, keys)
  const unwrap = (value: Uint8Array, key: Uint8Array) => tryUnwrapValue({ key, value }, keys)
  const render = (value: Uint8Array, key: Uint8Array, decoded: Decoded | undefined): string => {
    if (decoded === undefined) return renderBytes(unwrap(value, key))
    if (typeof decoded === 'string') return `${decoded}\n`
    const isHidden = managedFields ? managedFields === 'hidden' : !(decoded instanceof JsonText)
    const shown = isHidden ? withoutManagedFields(decoded) : decoded
    return shown instanceof JsonText ? `${shown.toIndented()}\n` : formatYaml(shown)
  }
  return {
    decode,
    decodeForDisplay(value, key) {
      const decoded = decode(value, key)
      return managedFields === 'hidden' && decoded ? withoutManagedFields(decoded) : decoded
    },
    renderText: (value, key) => render(value, key, decode(value, key)),
    searchableText(value, key, onUnreadable) {
      const decoded = decode(value, key)
      if (typeof decoded === 'string') onUnreadable()
      return render(value, key, decoded instanceof JsonText ? decoded.unescaped() : decoded)
    },
    unwrap,
  }
}

/**
 * Returns the object that a value contains, or a description of an encrypted or damaged value.
 * Returns undefined for any other value.
 */
export const decodeValue = (value: Uint8Array): Decoded | undefined =>
  decodeStored({ key: noBytes, value }, [])

function decodeStored(
  kv: { key: Uint8Array; value: Uint8Array },
  keys: EncryptionKeys,
): Decoded | undefined {
  const stored = classifyValue(kv.value)
  if (stored.kind !== 'kubernetes') return stored.kind === 'json' ? stored.json : undefined
  if (keys.length === 0 && isEncrypted(kv.value)) {
    const { provider, version, keyName } = describeEncryptionHeader(kv.value)
    return `encrypted by Kubernetes: provider ${provider} ${version}, key ${keyName}`
  }
  try {
    return decodeUnwrapped(unwrapValue(kv, keys))
  } catch (error) {
    if (isInvalidData(error)) return error.message
    throw error
  }
}

function decodeUnwrapped(bytes: Uint8Array): Decoded | undefined {
  if (!isKubernetesObject(bytes)) {
    const value = classifyValue(bytes)
    return value.kind === 'json' ? value.json : undefined
  }
  try {
    return decodeKubernetesObject(bytes).object
  } catch (error) {
    if (isInvalidData(error)) return `a damaged object of Kubernetes: ${error.message}`
    throw error
  }
}

/** Renders bytes without interpreting them: as text, or as a hex dump if they are binary. */
export function renderBytes(bytes: Uint8Array): string {
  const text = textOf(bytes)
  if (text === undefined) return hexDump(bytes)
  return text.endsWith('\n') ? text : `${text}\n`
}

/**
 * Returns the type of a Kubernetes object, such as `policy/v1beta1 PodDisruptionBudget`, or
 * `encrypted` if it cannot be determined without decryption. Returns undefined for other values,
 * including custom resources, which are stored as JSON.
 */
export function kubernetesTypeOf(value: Uint8Array): string | undefined {
  if (isEncrypted(value)) return 'encrypted'
  const bytes = unwrapValue({ key: noBytes, value }, [])
  if (!isKubernetesObject(bytes)) return undefined
  const { apiVersion, kind } = decodeKubernetesType(bytes)
  return `${apiVersion} ${kind}`
}

function withoutManagedFields(object: Decoded): Decoded {
  if (object instanceof JsonText) {
    const isManaged = object.text.includes('"managedFields"') && object.children().has('apiVersion')
    return isManaged ? object.without(['metadata', 'managedFields']) : object
  }
  if (!isJsonObject(object) || !isJsonObject(object.metadata) || !object.apiVersion) return object
  const { managedFields: _, ...metadata } = object.metadata
  return { ...object, metadata }
}

const hexDumpLineBytes = 16

/**
 * Formats the bytes from `start` as `hexdump -C` does:
 *
 *     00000000  6b 65 79 00 ff ...  |key..|
 */
export function hexDump(bytes: Uint8Array, start = 0): string {
  const lines: string[] = []
  for (let offset = start; offset < bytes.length; offset += hexDumpLineBytes) {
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
  if (!isStoredByApiServer(key, value)) return undefined
  const object = tryParseObject({ key, value }, [])
  const [kind, name] = [stringAt(object, 'kind'), stringAt(object, 'metadata', 'name')]
  if (kind === undefined || name === undefined) return 'use `kubectl edit`'
  const namespace = stringAt(object, 'metadata', 'namespace')
  const namespaceFlag = namespace ? ` --namespace ${namespace}` : ''
  return `use \`kubectl edit ${kind.toLowerCase()} ${name}${namespaceFlag}\``
}
