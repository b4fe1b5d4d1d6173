// This module writes the hint for a lease ID or a member ID that is decimal or begins with 0x.
import { hexId } from '../../../protocol/etcd/ids.js'

const exactIdAdvice = {
  lease: "to print the exact ID of a key's lease, use `get` with --columns lease",
  member: '`member list` prints the exact IDs',
}

/** Returns the hint, or undefined if `text` has neither form. */
export function describeIdForm(text: string, kind: 'lease' | 'member'): string | undefined {
  if (!/^(\d{1,20}|0x[\da-f]{1,16})$/i.test(text)) return undefined
  return describeRounding(text, exactIdAdvice[kind]) ?? describeHexForm(text)
}

/** Returns the hint for an ID that is known to be exact. */
export function describeHexForm(text: string): string {
  const reason = /x/i.test(text) ? 'an ID has no 0x' : '-w json prints IDs in decimal'
  return `${reason}; the hexadecimal form of this one is ${hexId(text)}`
}

/**
 * Returns a hint that ends with `advice` if `text` is the shortest or the exact spelling of a
 * double above 2^53. Few real IDs are, and a rounded ID would be converted to another ID.
 */
export function describeRounding(text: string, advice: string): string | undefined {
  const double = Number(text)
  if (!/^\d{1,20}$/.test(text) || double <= 2 ** 53) return undefined
  if (text !== String(double) && text !== String(BigInt(double))) return undefined
  return `this ID looks rounded, as jq and JavaScript round the decimal IDs of -w json; ${advice}`
}
