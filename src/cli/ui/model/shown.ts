// shown.ts: values as people read them, on every screen. Pure, and free of Node: the page in the
// browser uses it, too.

const units = ['B', 'kB', 'MB', 'GB', 'TB']

export function size(bytes: number): string {
  let value = bytes
  let unit = 0
  while (value >= 1000 && unit < units.length - 1) {
    value /= 1000
    unit++
  }
  return `${unit > 0 && value < 10 ? value.toFixed(1) : Math.round(value)} ${units[unit]}`
}

/** `1,234,567`. The first toLocaleString() of a process takes 60 ms in Node. */
export const number = (value: number): string => String(value).replace(/\B(?=(\d{3})+$)/g, ',')

export const counted = (count: number, one: string, many = `${one}s`): string =>
  `${number(count)} ${count === 1 ? one : many}`

const two = (value: number): string => String(value).padStart(2, '0')

/** `14:05`; on another day `22 Dec 14:05`. */
export function clock(time: number, now: number): string {
  const date = new Date(time)
  const isToday = date.toDateString() === new Date(now).toDateString()
  const day = isToday ? '' : `${date.getDate()} ${date.toLocaleString('en', { month: 'short' })} `
  return `${day}${two(date.getHours())}:${two(date.getMinutes())}`
}

/** `3 h ago`; what is older than a day has its date. */
export function agoText(time: number, now: number): string {
  const minutes = Math.round((now - time) / 60_000)
  if (minutes < 1) return 'just now'
  if (minutes < 90) return `${minutes} min ago`
  if (minutes < 24 * 60) return `${Math.round(minutes / 60)} h ago`
  const date = new Date(time)
  return `${date.getDate()} ${date.toLocaleString('en', { month: 'short' })}`
}

export function left(seconds: number): string {
  if (seconds < 120) return `${seconds} s`
  const minutes = Math.floor(seconds / 60)
  if (minutes < 120) return `${minutes} min ${two(seconds % 60)} s`
  return `${Math.floor(minutes / 60)} h ${two(minutes % 60)} min`
}

/**
 * Text of users on the page. What would be invisible, or would turn the order of what is read, is
 * shown as its code; so is a byte that is no text.
 */
export const visible = (text: string): string =>
  text.replace(hidden, (one) => {
    const code = one.charCodeAt(0)
    if (code >= 0xdc80 && code <= 0xdcff) return `\\x${(code - 0xdc00).toString(16)}`
    return code < 0x100 ? `\\x${two16(code)}` : `\\u${code.toString(16).padStart(4, '0')}`
  })

const two16 = (code: number): string => code.toString(16).padStart(2, '0')

const controls =
  '[\\0-\\x08\\x0b-\\x1f\\x7f-\\x9f\\u061c\\u200b-\\u200f\\u2028-\\u202e\\u2060-\\u2069\\ufeff]'
/** Half of a character, which is a byte that is no text. */
const alone = '[\\udc80-\\udcff](?<![\\ud800-\\udbff].)'
const hidden = new RegExp(`${controls}|${alone}`, 'g')

/** The level that a key stands on, and what is left of its name. */
export function parts(key: string): readonly [level: string, name: string] {
  const at = key.replace(/\/$/, '').lastIndexOf('/') + 1
  return [key.slice(0, at), key.slice(at)]
}

export const above = (prefix: string): string => {
  const [level] = parts(prefix)
  return level === '/' ? '' : level
}
