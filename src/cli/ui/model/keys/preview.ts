// This module makes the one-line preview of a value: either the start of its text or the name of
// its type, such as `gzip`. A list needs thousands of previews, so only the start of each value is
// examined.

import { decodeKubernetesObject, isKubernetesObject } from '../../../../data/kubernetes/object.js'
import { isSecret } from '../../../../data/kubernetes/recognize.js'
import { bufferView, isPrintable } from '../../../../protocol/etcd/quote.js'
import type { Preview } from '../protocol.js'

/** The number of bytes of a value that a preview shows. */
const previewBytes = 240

const imageFormats: readonly (readonly [type: string, name: string, mark: string])[] = [
  ['image/png', 'PNG image', '89504e470d0a1a0a'],
  ['image/jpeg', 'JPEG image', 'ffd8ff'],
  ['image/gif', 'GIF image', '47494638'],
]

/**
 * Detects an image format by its magic bytes, and returns its MIME type and display name. SVG is
 * deliberately not detected, because it is markup that can contain scripts.
 */
export function detectImageFormat(
  value: Buffer,
): readonly [type: string, name: string] | undefined {
  const startHex = value.toString('hex', 0, 12)
  const format = imageFormats.find(([, , magicHex]) => startHex.startsWith(magicHex))
  if (format !== undefined) return [format[0], format[1]]
  const isWebp =
    value.toString('latin1', 0, 4) === 'RIFF' && value.toString('latin1', 8, 12) === 'WEBP'
  return isWebp ? ['image/webp', 'WebP image'] : undefined
}

export function previewValue(key: Buffer, value: Buffer): Preview {
  if (isSecret(key, value)) return { text: 'secret', isDescription: true }
  const binaryKind = describeBinary(value)
  if (binaryKind !== undefined) return { text: binaryKind, isDescription: true }
  let end = Math.min(previewBytes, value.length)
  // Do not cut in the middle of a UTF-8 character.
  while (end < value.length && end > 0 && ((value[end] ?? 0) & 0xc0) === 0x80) end--
  return { text: value.toString('utf8', 0, end).replace(/\s+/g, ' ').trim(), isDescription: false }
}

/**
 * Returns a description of a binary value, such as `PNG image`, or undefined if the value is text.
 */
export function describeBinary(value: Buffer): string | undefined {
  if (isKubernetesObject(value)) return kubernetesKind(value)
  if (value.toString('latin1', 0, 8) === 'k8s:enc:') return 'encrypted by Kubernetes'
  const imageFormat = detectImageFormat(value)
  if (imageFormat !== undefined) return imageFormat[1]
  if (value[0] === 0x1f && value[1] === 0x8b) return 'gzip'
  return isText(value.subarray(0, previewBytes)) ? undefined : 'binary'
}

function kubernetesKind(value: Buffer): string {
  try {
    const { apiVersion, kind } = decodeKubernetesObject(value)
    return `${apiVersion} ${kind}`
  } catch (error) {
    if (error instanceof RangeError) return 'damaged Kubernetes object'
    throw error
  }
}

/**
 * Returns whether `bytes` consists of printable characters and whitespace. The last character may
 * be incomplete.
 */
export function isText(bytes: Uint8Array): boolean {
  const completeBytes = trimIncompleteCharacter(bufferView(bytes))
  const isWhitespace = (byte: number): boolean => byte === 0x0a || byte === 0x09 || byte === 0x0d
  return isPrintable(
    completeBytes.some(isWhitespace)
      ? completeBytes.filter((byte) => !isWhitespace(byte))
      : completeBytes,
  )
}

function trimIncompleteCharacter(bytes: Buffer): Buffer {
  for (let fromEnd = 1; fromEnd <= 3 && fromEnd <= bytes.length; fromEnd++) {
    const byte = bytes[bytes.length - fromEnd] ?? 0
    if ((byte & 0xc0) === 0x80) continue
    const characterBytes = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 1
    return characterBytes > fromEnd ? bytes.subarray(0, -fromEnd) : bytes
  }
  return bytes
}
