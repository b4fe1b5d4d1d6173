// screen-error.ts: why a screen gets no answer as things stand: a key that somebody has changed
// meanwhile, a moment that is gone. The words are for the person in front of it.
import { EtcdError } from '../../../protocol/etcd/rpc-errors.js'

export class ScreenError extends Error {
  override readonly name = 'ScreenError'

  /** The cluster did not get to answer: the same question may have one in a moment. */
  get isTransient(): boolean {
    return this.cause !== undefined && !isRejection(this.cause)
  }
}

/** As gRPC calls what a user may not do, or what is wrong with their name or password. */
const rejectionStatuses: ReadonlySet<number> = new Set([3, 7, 16])

const isRejection = (error: unknown): boolean =>
  error instanceof EtcdError
    ? rejectionStatuses.has(error.status)
    : error instanceof Error && isRejection(error.cause)
