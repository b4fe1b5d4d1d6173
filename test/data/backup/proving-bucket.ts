// proving-bucket.ts: an S3 server for a proof that is killed now and then, behind a network that
// loses answers, or is busy.
import { startFaultyS3 } from '../../support/faulty-s3.js'
import { startS3Server } from '../../support/s3-server.js'
import { inBucket, type ProofOptions } from './proving.js'

/** One request in so many has a fault, and one write in so many meets a server that was killed. */
const faultEvery = 20
const killEvery = 60

export interface ProvingBucket extends AsyncDisposable {
  readonly place: Omit<ProofOptions, 'writes' | 'random'>
  readonly counts: { faults: number; kills: number }
}

export async function startProvingBucket(
  random: (limit: number) => number,
): Promise<ProvingBucket> {
  const server = await startS3Server()
  await server.createBucket('proving')
  const between = await startFaultyS3(server.endpoint)
  const counts = { faults: 0, kills: 0 }
  between.fault = () => {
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
  const env = { ...server.env, AWS_ENDPOINT_URL: between.endpoint }
  return {
    place: { ...(await inBucket({ bucket: 'proving', prefix: 'a b+%' }, env)), disturb },
    counts,
    async [Symbol.asyncDispose]() {
      await between[Symbol.asyncDispose]()
      await server[Symbol.asyncDispose]()
    },
  }
}
