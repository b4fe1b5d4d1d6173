// This module rewrites an endpoint that is stored or printed, so that it works in any directory.
import { absolutePath } from '../../../platform/files/absolute-path.js'

/** Makes the path of a Unix socket absolute. */
export function absoluteEndpoint(text: string): string {
  const [, scheme, socket] = /^(unixs?):(?:\/\/)?([^/].*)$/i.exec(text.trim()) ?? []
  return socket === undefined ? text.trim() : `${scheme}://${absolutePath(socket)}`
}
