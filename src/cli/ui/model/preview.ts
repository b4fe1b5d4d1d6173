// preview.ts: what a value is, in a word, and how it begins, on one line. Thousands of them are
// made for a list, so only the beginning of a value is looked at.

import { isKubernetesObject, kubernetesObject } from '../../../data/kubernetes/object.js'
import { bufferOf, isPrintable } from '../../../protocol/etcd/quote.js'
import type { Preview } from './protocol.js'

/** Of a value, in a list. */
const previewBytes = 240

const pictures: readonly (readonly [type: string, name: string, mark: string])[] = [
  ['image/png', 'PNG image', '89504e470d0a1a0a'],
  ['image/jpeg', 'JPEG image', 'ffd8ff'],
  ['image/gif', 'GIF image', '47494638'],
]

/** Never SVG: that is markup, which may hold a program. */
export function pictureType(value: Buffer): readonly [type: string, name: string] | undefined {
  const start = value.toString('hex', 0, 12)
  const found = pictures.find(([, , mark]) => start.startsWith(mark))
  if (found !== undefined) return [found[0], found[1]]
  const isWebp =
    value.toString('latin1', 0, 4) === 'RIFF' && value.toString('latin1', 8, 12) === 'WEBP'
  return isWebp ? ['image/webp', 'WebP image'] : undefined
}

/** What Kubernetes and its users keep secret; encrypted ones say nothing anyway. */
export const isSecret = (key: Buffer): boolean =>
  /^\/registry\/(secrets|.*\/secrets)\//.test(key.toString('latin1'))

export function preview(key: Buffer, value: Buffer): Preview {
  if (isSecret(key)) return { text: 'secret', isNote: true }
  const what = bytesKind(value)
  if (what !== undefined) return { text: what, isNote: true }
  let end = Math.min(previewBytes, value.length)
  // Not in the middle of a character.
  while (end < value.length && end > 0 && ((value[end] ?? 0) & 0xc0) === 0x80) end--
  return { text: value.toString('utf8', 0, end).replace(/\s+/g, ' ').trim(), isNote: false }
}

/** What bytes are that are no text; undefined: they are one. */
export function bytesKind(value: Buffer): string | undefined {
  if (isKubernetesObject(value)) return kubernetesKind(value)
  if (value.toString('latin1', 0, 8) === 'k8s:enc:') return 'encrypted by Kubernetes'
  const picture = pictureType(value)
  if (picture !== undefined) return picture[1]
  if (value[0] === 0x1f && value[1] === 0x8b) return 'gzip'
  return isText(value.subarray(0, previewBytes)) ? undefined : 'binary'
}

function kubernetesKind(value: Buffer): string {
  try {
    const { apiVersion, kind } = kubernetesObject(value)
    return `${apiVersion} ${kind}`
  } catch (error) {
    if (error instanceof RangeError) return 'damaged object of Kubernetes'
    throw error
  }
}

/** Printable but for spacing. The last character may be cut. */
export function isText(bytes: Uint8Array): boolean {
  const whole = withoutCutCharacter(bufferOf(bytes))
  const isSpacing = (byte: number): boolean => byte === 0x0a || byte === 0x09 || byte === 0x0d
  return isPrintable(whole.some(isSpacing) ? whole.filter((byte) => !isSpacing(byte)) : whole)
}

function withoutCutCharacter(bytes: Buffer): Buffer {
  for (let back = 1; back <= 3 && back <= bytes.length; back++) {
    const byte = bytes[bytes.length - back] ?? 0
    if ((byte & 0xc0) === 0x80) continue
    const size = byte >= 0xf0 ? 4 : byte >= 0xe0 ? 3 : byte >= 0xc0 ? 2 : 1
    return size > back ? bytes.subarray(0, -back) : bytes
  }
  return bytes
}
