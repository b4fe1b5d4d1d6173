// This module decides what a stored value is. Every command and both UIs use it, so a value that is
// shown as text can be edited, and one that is shown as binary cannot.
import { isUtf8 } from 'node:buffer'
import { bufferView } from '../../protocol/etcd/quote.js'
import { hasKubernetesEncoding } from '../kubernetes/envelope.js'
import { JsonText } from './json-text.js'

export type ClassifiedValue =
  | { readonly kind: 'text'; readonly text: string }
  /** A JSON object or array, which is text too. */
  | { readonly kind: 'json'; readonly text: string; readonly json: JsonText }
  /** An object in one of the API server's binary encodings, or encrypted or compressed by it. */
  | { readonly kind: 'kubernetes'; readonly text?: undefined }
  | { readonly kind: 'binary'; readonly text?: undefined }

export function classifyValue(value: Uint8Array): ClassifiedValue {
  if (hasKubernetesEncoding(value)) return { kind: 'kubernetes' }
  if (!isUtf8(value)) return { kind: 'binary' }
  const text = bufferView(value).toString()
  const json = JsonText.parse(text)
  if (json !== undefined) return { kind: 'json', text, json }
  return binaryPattern.test(text) ? { kind: 'binary' } : { kind: 'text', text }
}

/** Returns `classifyValue(value).text`, without the time that it takes to check for JSON. */
export function textOf(value: Uint8Array): string | undefined {
  if (hasKubernetesEncoding(value) || !isUtf8(value)) return undefined
  const text = bufferView(value).toString()
  return binaryPattern.test(text) ? undefined : text
}

/**
 * Matches the control characters that text does not contain: all except tabs, line ends and the
 * start of a color sequence. A small protobuf record is often valid UTF-8, and only its tags and
 * lengths show that it is binary.
 */
// biome-ignore lint/suspicious/noControlCharactersInRegex: this must match control characters.
const binaryPattern = /[\0-\x08\x0b\x0c\x0e-\x1a\x1c-\x1f]|\x1b(?!\[)/
