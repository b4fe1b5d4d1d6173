// This module applies the search domains of resolv.conf to an SRV lookup, as Go's resolver does.
// Node's `resolveSrv` queries only the name that it is given.

import { resolveSrv } from 'node:dns/promises'
import { hostname } from 'node:os'
import type { Files } from '../../../platform/files/files.js'
import type { SrvRecord } from '../streams/io.js'

/** Returns the records of the first name that has any, or throws the error for `name` itself. */
export async function searchSrv(
  name: string,
  files: Pick<Files, 'readFile'>,
  resolve: (name: string) => Promise<readonly SrvRecord[]> = resolveSrv,
): Promise<readonly SrvRecord[]> {
  const config = await files.readFile('/etc/resolv.conf').then(String, () => '')
  let failure: unknown
  for (const candidate of listSearchNames(name, { config, host: hostname() })) {
    try {
      return await resolve(candidate)
    } catch (error) {
      if (candidate === name) failure = error
    }
  }
  throw failure
}

/** The resolvers of Go and glibc limit the option `ndots` to this value. */
const ndotsMax = 15

/** Returns the names to query, in order. `config` is the text of resolv.conf. */
export function listSearchNames(
  name: string,
  { config, host }: { config: string; host: string },
): readonly string[] {
  if (name.endsWith('.')) return [name]
  let domains = host.includes('.') ? [host.slice(host.indexOf('.') + 1)] : []
  let ndots = 1
  for (const line of config.split('\n')) {
    const [keyword, ...values] = line.trim().split(/\s+/)
    if (keyword === 'search') domains = values
    else if (keyword === 'domain' && values.length > 0) domains = values.slice(0, 1)
    const option = keyword === 'options' && values.findLast((it) => it.startsWith('ndots:'))
    if (option) ndots = Math.min(Number.parseInt(option.slice('ndots:'.length), 10) || 0, ndotsMax)
  }
  const completed = domains.filter((domain) => domain !== '.').map((domain) => `${name}.${domain}`)
  return name.split('.').length > ndots ? [name, ...completed] : [...completed, name]
}
