// decode.ts: what a stored value says, for --decode: an object of Kubernetes, JSON, a text, or
// bytes that are neither. Rows get the value itself; the format simple gets a text for a person.
// Loaded only for that flag.

import { decrypted, type EncryptionKeys, isEncrypted } from '../../data/kubernetes/encryption.js'
import { type Json, jsonOf } from '../../data/kubernetes/json.js'
import {
  isKubernetesObject,
  kubernetesObject,
  kubernetesType,
} from '../../data/kubernetes/object.js'
import { bufferOf, isPrintable } from '../../protocol/etcd/quote.js'
import type { Decode, Value } from './value.js'
import { yamlText } from './yaml.js'

/** What values hold, for commands with --decode. */
export interface Decoding {
  /** An object or a text; undefined: it says nothing but its bytes. */
  readonly decode: Decode
  /** The same as text in lines, the last one ended; `onUnread`: only its bytes are there. */
  readonly text: (value: Uint8Array, key: Uint8Array, onUnread?: () => void) => string
}

/** `keys`: of an API server, for values that it has encrypted. */
export function decodingWith(keys: EncryptionKeys): Decoding {
  /** A text says why the value cannot be read. */
  const opened = (value: Uint8Array, key: Uint8Array): Uint8Array | string => {
    if (keys.length === 0 || !isEncrypted(value)) return value
    try {
      return decrypted(bufferOf(value), bufferOf(key), keys)
    } catch (error) {
      if (error instanceof RangeError) return error.message
      throw error
    }
  }
  return {
    decode(value, key) {
      const found = opened(value, key)
      return typeof found === 'string' ? found : decodedValue(found)
    },
    text(value, key, onUnread) {
      const found = opened(value, key)
      if (typeof found !== 'string') return decodedText(found, onUnread)
      onUnread?.()
      return `${found}\n`
    },
  }
}

/** Undefined: it says nothing but its bytes. */
export const decodedValue = (bytes: Uint8Array): Value => objectIn(bytes) ?? noteOn(bytes)

/**
 * The same in lines, the last one ended. Objects of Kubernetes look as kubectl prints them.
 * `onUnread` is told of a value that is encrypted or damaged.
 */
export function decodedText(bytes: Uint8Array, onUnread?: () => void): string {
  const object = objectIn(bytes)
  if (object !== undefined) {
    return isKubernetesObject(bytes) ? yamlText(withoutManagers(object)) : `${indented(object)}\n`
  }
  const note = noteOn(bytes)
  if (note !== undefined) {
    onUnread?.()
    return `${note}\n`
  }
  const text = bufferOf(bytes).toString()
  return isText(bytes) ? `${text}${text.endsWith('\n') ? '' : '\n'}` : hexDump(bytes)
}

/**
 * The type of an object of Kubernetes, such as `policy/v1beta1 PodDisruptionBudget`. Undefined for
 * custom kinds, too, which are stored as JSON. `encrypted`: only its key tells.
 */
export function kubernetesTypeOf(bytes: Uint8Array): string | undefined {
  if (isEncrypted(bytes)) return 'encrypted'
  if (!isKubernetesObject(bytes)) return undefined
  const { apiVersion, kind } = kubernetesType(bytes)
  return `${apiVersion} ${kind}`
}

/** Who set which field takes half of most objects, so kubectl does not show it either. */
function withoutManagers(object: Json): Json {
  if (!isObject(object) || !isObject(object.metadata)) return object
  const { managedFields: _, ...metadata } = object.metadata
  return { ...object, metadata }
}

const isObject = (value: Json | undefined): value is { readonly [name: string]: Json } =>
  typeof value === 'object' && value !== null && !Array.isArray(value)

function objectIn(bytes: Uint8Array): Json | undefined {
  try {
    if (isKubernetesObject(bytes)) return kubernetesObject(bytes).object
  } catch (error) {
    if (error instanceof RangeError) return undefined
    throw error
  }
  // A lone number or word is a text to most people, so only these count as JSON.
  const first = bytes.find((byte) => byte > 0x20)
  const isOpened = first === 0x7b || first === 0x5b
  return isOpened ? jsonOf(bufferOf(bytes).toString()) : undefined
}

const encryptedMark = 'k8s:enc:'

/** What is known of a value that cannot be shown. */
function noteOn(bytes: Uint8Array): string | undefined {
  const buffer = bufferOf(bytes)
  if (isEncrypted(bytes)) {
    // k8s:enc:PROVIDER:VERSION:KEY:
    const head = buffer.toString('latin1', encryptedMark.length, encryptedMark.length + 300)
    const [provider = '', version = '', key = ''] = head.split(':')
    return `encrypted by Kubernetes: provider ${provider} ${version}, key ${key}`
  }
  if (!isKubernetesObject(bytes)) return undefined
  try {
    kubernetesObject(bytes)
    return undefined
  } catch (error) {
    if (error instanceof RangeError) return `a damaged object of Kubernetes: ${error.message}`
    throw error
  }
}

/** Printable but for line feeds and tabs. */
const isText = (bytes: Uint8Array): boolean =>
  isPrintable(bytes.some(isSpacing) ? bytes.filter((byte) => !isSpacing(byte)) : bytes)

const isSpacing = (byte: number): boolean => byte === 0x0a || byte === 0x09 || byte === 0x0d

/** JSON on several lines. JSON.stringify cannot write a bigint. */
function indented(value: Json, indent = ''): string {
  if (typeof value === 'bigint') return String(value)
  if (typeof value !== 'object' || value === null) return JSON.stringify(value)
  const deeper = `${indent}  `
  const isList = Array.isArray(value)
  const items = isList
    ? value.map((item: Json) => indented(item, deeper))
    : Object.entries(value).map(
        ([name, one]) => `${JSON.stringify(name)}: ${indented(one, deeper)}`,
      )
  const [open, close] = isList ? '[]' : '{}'
  if (items.length === 0) return `${open}${close}`
  return `${open}\n${items.map((item) => deeper + item).join(',\n')}\n${indent}${close}`
}

const lineBytes = 16

/**
 * As `hexdump -C` prints it:
 *
 *     00000000  6b 65 79 00 ff ...  |key..|
 */
function hexDump(bytes: Uint8Array): string {
  const lines: string[] = []
  for (let at = 0; at < bytes.length; at += lineBytes) {
    const line = bufferOf(bytes.subarray(at, at + lineBytes))
    const pairs = line
      .toString('hex')
      .replace(/../g, '$& ')
      .padEnd(lineBytes * 3)
    const hex = `${pairs.slice(0, 24)} ${pairs.slice(24)}`
    const text = line.toString('latin1').replace(/[^\x20-\x7e]/g, '.')
    lines.push(`${at.toString(16).padStart(8, '0')}  ${hex} |${text}|\n`)
  }
  return lines.join('')
}

/** Undefined: the value is no stored object of Kubernetes. */
export function kubectlLine({ key, value }: { key: Buffer; value: Buffer }): string | undefined {
  const isMarked = value.toString('latin1', 0, 4) === 'k8s:' || value.indexOf('k8s\0') === 0
  const decoded = decodedValue(value)
  const kind = fieldOf(decoded, 'kind')
  const metadata = fieldOf(decoded, 'metadata')
  const [name, uid] = [fieldOf(metadata, 'name'), fieldOf(metadata, 'uid')]
  if (typeof kind !== 'string' || typeof name !== 'string') {
    return isMarked ? 'use `kubectl edit`' : undefined
  }
  // Custom resources are stored as JSON. Only the API server gives a uid, and a key with the name.
  if (!isMarked && (typeof uid !== 'string' || !key.toString().endsWith(`/${name}`))) {
    return undefined
  }
  const namespace = fieldOf(metadata, 'namespace')
  const where = typeof namespace === 'string' && namespace !== '' ? ` --namespace ${namespace}` : ''
  return `use \`kubectl edit ${kind.toLowerCase()} ${name}${where}\``
}

const fieldOf = (value: Value, name: string): Value =>
  typeof value === 'object' && value !== null && Object.hasOwn(value, name)
    ? (value as { readonly [name: string]: Value })[name]
    : undefined
