// This script prints the folder with the programs of the newest release of etcd, and builds them
// first if necessary. It exits with 3 if that needs Go and Go is missing. .ci/run calls it.
//
//     node scripts/scheduled/newest-etcd.mjs SERVERS_FOLDER
import path from 'node:path'
import { ensureEtcd, etcdReleases, MissingGoError } from './servers.mjs'

const [serversDir] = process.argv.slice(2)
try {
  if (serversDir === undefined) throw new Error('name the folder for the servers')
  console.log(ensureEtcd(path.resolve(serversDir), Object.values(etcdReleases).at(-1)))
} catch (error) {
  const lacksGo = error instanceof MissingGoError
  console.error(lacksGo ? 'Go is not installed, so etcd is not built.' : `Error: ${error.message}`)
  process.exitCode = lacksGo ? 3 : 1
}
