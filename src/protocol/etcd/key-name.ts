// This module defines the name of a key, which is the part after its last separator.

/** Returns the offset of the name of the key that lies between `keyFrom` and `keyTo`. */
export function nameOffsetOf(
  { bytes, keyFrom, keyTo }: { bytes: Uint8Array; keyFrom: number; keyTo: number },
  separator: Uint8Array,
): number {
  for (let offset = keyTo - separator.length; offset >= keyFrom; offset--) {
    if (occursAt(bytes, offset, separator)) return offset + separator.length
  }
  return keyFrom
}

export const nameOfKey = (key: Uint8Array, separator: Uint8Array): Uint8Array =>
  key.subarray(nameOffsetOf({ bytes: key, keyFrom: 0, keyTo: key.length }, separator))

function occursAt(bytes: Uint8Array, offset: number, part: Uint8Array): boolean {
  for (let at = 0; at < part.length; at++) if (bytes[offset + at] !== part[at]) return false
  return true
}
