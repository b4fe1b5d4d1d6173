// address.ts: what is on the screen, as the part of the address behind the #: it can be copied,
// goes back and forth with the browser, and survives a reload.
//
//     #keys?in=/app/&key=/app/mode&at=1800
import type { Looking } from '../model/same-command.js'

export interface Address extends Looking {
  /** Another source than the page was started for: see screen/desks.ts. */
  readonly of?: string | undefined
}

/** What a change left, rather than what was there before it, and the older side of a comparison. */
export const momentToPutBack = ({ to, from, at }: Address): string | undefined => to ?? from ?? at

const views = ['keys', 'space', 'cluster', 'access'] as const

export function parseAddress(hash: string): Address {
  const [name = '', query = ''] = hash.replace(/^#/, '').split('?')
  const found = new Map<string, string>()
  for (const part of query.split('&')) {
    const [field = '', value = ''] = part.split('=')
    if (field !== '') found.set(field, decoded(value))
  }
  const text = (field: string) => found.get(field)
  return {
    view: views.find((one) => one === name) ?? 'keys',
    in: text('in') ?? '',
    ...(found.has('of') && { of: text('of') }),
    ...(found.has('key') && { key: text('key') }),
    ...(found.has('at') && { at: text('at') }),
    ...(found.has('from') && { from: text('from') }),
    ...(found.has('to') && { to: text('to') }),
    ...(found.has('find') && { find: text('find') }),
    ...(found.has('only') && { isOnlyChanged: true }),
    ...(found.has('who') && { who: text('who') }),
    ...(found.has('may') && { may: text('may') === 'write' ? 'write' : 'read' }),
  }
}

export function addressText({ view, isOnlyChanged, ...fields }: Address): string {
  const parts = Object.entries({ ...fields, only: isOnlyChanged ? '1' : undefined })
    .filter(([, value]) => value !== undefined && value !== '')
    .map(([field, value]) => `${field}=${encoded(String(value))}`)
  return `#${view}${parts.length > 0 ? `?${parts.join('&')}` : ''}`
}

/** Slashes stay, so that people can read it. A byte that is no text is %HH, as every other one. */
const encoded = (text: string): string =>
  text.replace(/[\udc80-\udcff]|[^\udc80-\udcff]+/gu, (part) => {
    const code = part.charCodeAt(0)
    if (part.length === 1 && code >= 0xdc80 && code <= 0xdcff) {
      return `%${(code - 0xdc00).toString(16).padStart(2, '0')}`
    }
    return encodeURIComponent(part).replaceAll('%2F', '/')
  })

function decoded(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    // Some bytes are no text: each of those stands for itself.
    return text.replace(/(%[0-9a-f]{2})+/gi, (run) => {
      try {
        return decodeURIComponent(run)
      } catch {
        return run.replace(/%(..)/g, (_, hex) => {
          const byte = Number.parseInt(hex, 16)
          return String.fromCharCode(byte < 0x80 ? byte : 0xdc00 + byte)
        })
      }
    })
  }
}
