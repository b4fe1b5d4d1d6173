// This script runs `runBackupChaos`, which verifies a backup against the responses that a cluster
// gave while its members and the backup agent were being killed. With `--program etcd`, it uses the
// etcd on the PATH.
//
//     npx tsx scripts/chaos/backup.ts --program etcd --writes 10000 --seed 1 --bucket
//
// Sometimes the agent stays down until changes have been compacted, which the backup must report as
// a gap.
//
// With `--bucket`, the backup is stored in SeaweedFS, which is also killed, behind a proxy that
// drops responses and refuses requests.
import '../../test/support/s3/aws-isolation.mjs'
import { mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { folderTarget, runBackupChaos } from '../../test/data/backup/chaos.js'
import { startChaosBucket } from '../../test/data/backup/chaos-bucket.js'
import { startProcessCluster } from '../../test/support/servers/cluster.js'
import { seededRandom } from '../../test/support/values/seeded-random.js'

const { values } = parseArgs({
  options: {
    program: { type: 'string', default: 'tsctl' },
    writes: { type: 'string', default: '10000' },
    seed: { type: 'string', default: '1' },
    bucket: { type: 'boolean', default: false },
  },
})
const program = values.program === 'etcd' ? 'etcd' : 'tsctl'
const folder = await mkdtemp(path.join(tmpdir(), 'prove-backup-'))
await using cluster = await startProcessCluster({ programs: [program, program, program] })
const seed = Number(values.seed)
const random = seededRandom(seed)
// The bucket has its own random generator, because its request count depends on timing and must not
// affect the writes.
const bucket = values.bucket ? await startChaosBucket(seededRandom(-seed)) : undefined
const location = bucket?.target ?? folderTarget(folder)
const { problems, ...report } = await runBackupChaos(cluster, {
  ...location,
  writes: Number(values.writes),
  random,
})
console.log(JSON.stringify({ ...report, ...bucket?.counts }))
await bucket?.[Symbol.asyncDispose]()
for (const problem of problems) console.log(problem)
console.log(`${problems.length} problems`)
if (problems.length === 0) await rm(folder, { recursive: true })
else console.log(`the backup is in ${folder}`)
process.exitCode = problems.length > 0 ? 1 : 0
