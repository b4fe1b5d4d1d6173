// This module converts between the web UI's route, which describes what it shows, and the URL
// fragment. A route in the URL can be copied, works with the browser's back and forward buttons,
// and survives a reload.
//
//     #keys?in=/app/&key=/app/mode&at=1800
import type { ViewLocation } from '../model/equivalent-command.js'

export interface Route extends ViewLocation {
  /**
   * The context name or backup directory to show, if it is not the source that the UI was started
   * with.
   */
  readonly of?: string | undefined
}

/**
 * Returns the revision or time that a restore goes back to. In order of preference, that is the
 * state after the selected change (`to`), the older side of the comparison (`from`), or the past
 * state being viewed (`at`).
 */
export const momentToRestore = ({ to, from, at }: Route): string | undefined => to ?? from ?? at

/**
 * Applies `changes` to a route. A view of the past begins with the keys that differ from now. The
 * list of deleted keys ends when the user searches or goes to the past. A comparison belongs to its
 * key and its moment.
 */
export function changeRoute(route: Route, changes: Partial<Route>): Route {
  const { key, at } = { ...route, ...changes }
  const isSameValue = key === route.key && at === route.at
  const next = { ...route, ...(!isSameValue && { from: undefined, to: undefined }), ...changes }
  const entersPast = route.at === undefined && next.find === undefined
  const isPresent = next.at === undefined
  return {
    ...next,
    isOnlyChanged: isPresent ? undefined : entersPast || next.isOnlyChanged,
    showsDeleted: isPresent && next.find === undefined ? next.showsDeleted : undefined,
  }
}

/** The changes that open or close the list of deleted keys. */
export const toggleDeletedList = ({ showsDeleted }: Route): Partial<Route> => ({
  view: 'keys',
  showsDeleted: !showsDeleted,
  key: undefined,
  at: undefined,
  find: undefined,
})

const views = ['keys', 'space', 'cluster', 'access'] as const

export function parseRoute(hash: string): Route {
  const [name = '', query = ''] = hash.replace(/^#/, '').split('?')
  const params = new Map<string, string>()
  for (const part of query.split('&')) {
    const [field = '', value = ''] = part.split('=')
    if (field !== '') params.set(field, decodeParam(value))
  }
  const param = (field: string) => params.get(field)
  return {
    view: views.find((view) => view === name) ?? 'keys',
    in: param('in') ?? '',
    ...(params.has('of') && { of: param('of') }),
    ...(params.has('key') && { key: param('key') }),
    ...(params.has('at') && { at: param('at') }),
    ...(params.has('from') && { from: param('from') }),
    ...(params.has('to') && { to: param('to') }),
    ...(params.has('find') && { find: param('find') }),
    ...(params.has('only') && { isOnlyChanged: true }),
    ...(params.has('deleted') && { showsDeleted: true }),
    ...(params.has('who') && { who: param('who') }),
    ...(params.has('may') && { may: param('may') === 'write' ? 'write' : 'read' }),
  }
}

export function formatRoute({ view, isOnlyChanged, showsDeleted, ...fields }: Route): string {
  const flags = { only: isOnlyChanged ? '1' : undefined, deleted: showsDeleted ? '1' : undefined }
  const parts = Object.entries({ ...fields, ...flags })
    .filter(([, value]) => value !== undefined && value !== '')
    .map(([field, value]) => `${field}=${encodeParam(String(value))}`)
  return `#${view}${parts.length > 0 ? `?${parts.join('&')}` : ''}`
}

/**
 * Percent-encodes text, but keeps slashes for readability. The lone surrogates U+DC80 to U+DCFF
 * stand for bytes of a key that are not valid UTF-8, and are encoded as those bytes.
 */
const encodeParam = (text: string): string =>
  text.replace(/[\udc80-\udcff]|[^\udc80-\udcff]+/gu, (part) => {
    const code = part.charCodeAt(0)
    if (part.length === 1 && code >= 0xdc80 && code <= 0xdcff) {
      return `%${(code - 0xdc00).toString(16).padStart(2, '0')}`
    }
    return encodeURIComponent(part).replaceAll('%2F', '/')
  })

function decodeParam(text: string): string {
  try {
    return decodeURIComponent(text)
  } catch {
    // The text contains invalid UTF-8, so decode the affected runs byte by byte.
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
