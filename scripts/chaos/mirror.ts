// This script mirrors between two real etcd clusters under faults, in both directions. It needs a
// build. One cluster runs the etcd on the PATH, and the other the one in FOLDER. Leaders and agents
// are killed, and both clusters are compacted. Every revision of the destination in the state
// `following` must equal the source.
//
//     npx tsx scripts/chaos/mirror.ts --other-etcd FOLDER --rounds 12 --seed 1
//
// Both clusters have three members, TLS, and tokens that expire after 5 s, which are JWTs with
// `--jwt`. Two agents run at once. A run ends with a write of another client, a reset and a
// promotion.
import '../../test/support/s3/aws-isolation.mjs'
import { accessSync } from 'node:fs'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { runMirrorChaos } from '../../test/data/mirror/chaos/run.js'
import { startSecureCluster } from '../../test/data/mirror/chaos/secure-cluster.js'

const { values } = parseArgs({
  options: {
    'other-etcd': { type: 'string' },
    jwt: { type: 'boolean', default: false },
    rounds: { type: 'string', default: '12' },
    seed: { type: 'string', default: '1' },
  },
})

const otherFolder = values['other-etcd']
if (otherFolder !== undefined) accessSync(path.join(otherFolder, 'etcd'))
const usesJwt = values.jwt
const options = { rounds: Number(values.rounds), seed: Number(values.seed) }

for (const [sourceFolder, destinationFolder] of [
  [undefined, otherFolder],
  [otherFolder, undefined],
]) {
  await using source = await startSecureCluster('source', { etcdFolder: sourceFolder, usesJwt })
  await using destination = await startSecureCluster('destination', {
    etcdFolder: destinationFolder,
    usesJwt,
  })
  console.log(`etcd ${source.version} to etcd ${destination.version}`)
  console.log(await runMirrorChaos({ source, destination }, options))
}
