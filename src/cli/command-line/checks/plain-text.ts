// This module recognizes a command that cannot use TLS. Such a line is refused if it has the flag
// of a certificate, so a suggested command must have none.

import type { SelectedEndpoints } from '../flags/global-flags.js'

/** Other commands may also connect to the URLs that the members advertise. */
const commandsOfEndpoints: readonly unknown[] = ['put', 'get', 'del', 'txn', 'watch']

export const isPlainTextCommand = (name: unknown, cluster: SelectedEndpoints): boolean =>
  commandsOfEndpoints.includes(name) &&
  cluster.discoverySrv === '' &&
  cluster.endpoints.every((endpoint) => /^\s*http:\/\//i.test(endpoint))
