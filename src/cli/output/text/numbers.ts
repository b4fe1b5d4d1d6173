// This module formats IDs and sizes as etcdctl does.
//
// IDs arrive as decimal strings and are printed in hexadecimal, either without padding or padded to
// 16 characters. Member and cluster IDs are unsigned. Lease IDs are signed, and a minus sign counts
// as one of the 16 characters.
//
//     function       used for                  output for the ID 31
//     hexId          member lists, lock keys   "1f"
//     zeroPaddedId   lease commands            "000000000000001f"
//     spacePaddedId  member commands           "              1f"
import { hexId } from '../../../protocol/etcd/ids.js'

export function zeroPaddedId(id: string): string {
  const hex = hexId(id)
  return hex.startsWith('-') ? `-${hex.slice(1).padStart(15, '0')}` : hex.padStart(16, '0')
}

export const spacePaddedId = (id: string): string => hexId(id).padStart(16, ' ')

const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB', 'EB']

/**
 * Formats a size in SI units (base 1000). A number below ten has one decimal, unless its unit is
 * bytes. A larger number is first rounded to one decimal and then half to even: 20480, the size of
 * an empty database, becomes 20.5 and prints as `20 kB`. Rounding does not carry into the next
 * unit, so 999999 prints as `1000 kB`.
 */
export function humanSize(bytes: number | string): string {
  const size = Number(bytes)
  if (size < 10) return `${Math.round(size)} B`
  const exponent = Math.floor(Math.log(size) / Math.log(1000))
  const value = Math.floor((size / 1000 ** exponent) * 10 + 0.5) / 10
  const unit = units[exponent]
  if (unit === undefined) throw new Error(`internal error: size ${bytes} is out of range`)
  return `${value < 10 ? value.toFixed(1) : roundHalfToEven(value)} ${unit}`
}

function roundHalfToEven(value: number): string {
  const floor = Math.floor(value)
  if (value - floor !== 0.5) return String(Math.round(value))
  return String(floor % 2 === 0 ? floor : floor + 1)
}

/**
 * Returns the percentage of the database file that is not in use. The sizes are 64-bit decimal
 * strings.
 */
export function notInUsePercent(inUse: string, size: string): string {
  const totalBytes = BigInt(size)
  return totalBytes === 0n ? '0%' : `${100n - (BigInt(inUse) * 100n) / totalBytes}%`
}
