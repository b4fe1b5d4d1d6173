// preview.ts: what a value is, in a word, and how it begins, on one line. Thousands of them are
// made for a list, so only the beginning of a value is looked at.

import { decodeKubernetesObject, isKubernetesObject } from '../../../data/kubernetes/object.js'
import { bufferView, isPrintable } from '../../../protocol/etcd/quote.js'
import type { Preview } from './protocol.js'

/** Of a value, in a list. */
const previewBytes = 240

const imageFormats: readonly (readonly [type: string, name: string, mark: string])[] = [
  ['image/png', 'PNG image', '89504e470d0a1a0a'],
  ['image/jpeg', 'JPEG image', 'ffd8ff'],
  ['image/gif', 'GIF image', '47494638'],
]

/** Never SVG: that is markup, which may hold a program. */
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

/** What Kubernetes and its users keep secret; encrypted ones say nothing anyway. */
export const isSecret = (key: Buffer): boolean =>
  /^\/registry\/(secrets|.*\/secrets)\//.test(key.toString('latin1'))

export function previewValue(key: Buffer, value: Buffer): Preview {
  if (isSecret(key)) return { text: 'secret', isDescription: true }
  const binaryKind = describeBinary(value)
  if (binaryKind !== undefined) return { text: binaryKind, isDescription: true }
  let end = Math.min(previewBytes, value.length)
  // Not in the middle of a character.
  while (end < value.length && end > 0 && ((value[end] ?? 0) & 0xc0) === 0x80) end--
  return { text: value.toString('utf8', 0, end).replace(/\s+/g, ' ').trim(), isDescription: false }
}

/** What bytes are that are no text; undefined: they are one. */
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
    if (error instanceof RangeError) return 'damaged object of Kubernetes'
    throw error
  }
}

/** Printable but for spacing. The last character may be cut. */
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
