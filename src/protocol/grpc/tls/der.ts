// This module splits DER, the encoding of certificates and revocation lists, into its elements.
import { GeneralError } from '../../../platform/operating-error.js'

export interface DerValue {
  readonly tag: number
  readonly contents: Buffer
}

/** Splits `der` into its consecutive tag-length-value elements. Errors call it a `kind`. */
export function splitDer(der: Buffer, kind: string): DerValue[] {
  const elements: DerValue[] = []
  for (let offset = 0; offset < der.length; ) {
    const [tag = 0, firstLengthByte = 0] = der.subarray(offset, offset + 2)
    const lengthBytes = firstLengthByte < 0x80 ? 0 : firstLengthByte & 0x7f
    const start = offset + 2 + lengthBytes
    if (lengthBytes > 4 || start > der.length) throw new GeneralError(`not a ${kind}`)
    const length = lengthBytes === 0 ? firstLengthByte : der.readUIntBE(offset + 2, lengthBytes)
    if (start + length > der.length) throw new GeneralError(`the ${kind} is truncated`)
    elements.push({ tag, contents: der.subarray(start, start + length) })
    offset = start + length
  }
  return elements
}
