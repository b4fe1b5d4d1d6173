// An S3 server for the backup chaos test. It is killed periodically, and runs behind a proxy that
// loses responses or reports that the server is busy.
import { startFaultyS3 } from '../../support/s3/faulty-s3.js'
import { startS3Server } from '../../support/s3/s3-server.js'
import { bucketTarget, type ChaosOptions } from './chaos.js'

/**
 * On average one request in `faultEvery` fails, and the server is killed once every `killEvery`
 * writes.
 */
const faultEvery = 20
const killEvery = 60

export interface ChaosBucket extends AsyncDisposable {
  readonly target: Omit<ChaosOptions, 'writes' | 'random'>
  readonly counts: { faults: number; kills: number }
}

export async function startChaosBucket(random: (limit: number) => number): Promise<ChaosBucket> {
  const server = await startS3Server()
  await server.createBucket('proving')
  const proxy = await startFaultyS3(server.endpoint)
  const counts = { faults: 0, kills: 0 }
  proxy.fault = () => {
    if (random(faultEvery) > 0) return 'none'
    counts.faults++
    return (['lost', 'cut', 500, 503] as const)[random(4)] ?? 'none'
  }
  let writes = 0
  const disturb = async (): Promise<void> => {
    if (++writes % killEvery !== killEvery / 2) return
    counts.kills++
    await server.kill()
    await server.start()
  }
  const env = { ...server.env, AWS_ENDPOINT_URL: proxy.endpoint }
  return {
    target: { ...(await bucketTarget({ bucket: 'proving', prefix: 'a b+%' }, env)), disturb },
    counts,
    async [Symbol.asyncDispose]() {
      await proxy[Symbol.asyncDispose]()
      await server[Symbol.asyncDispose]()
    },
  }
}
