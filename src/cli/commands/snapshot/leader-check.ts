// `LeaderCheck` finds out whether the member that sends a snapshot has a leader. Without one, its
// data may be of any age. The snapshot is saved nevertheless, because a recovery may need it.

import type { Connection } from '../../../connection/connect.js'
import type { StatusResponse } from '../../../protocol/etcd/gen/rpc.js'
import { type CommandContext, CommandError } from '../../command.js'

type CheckDeps = Pick<CommandContext, 'signal' | 'commandTimeout'>

export class LeaderCheck {
  readonly #deps: CheckDeps
  #status: Promise<StatusResponse | undefined> | undefined

  constructor(deps: CheckDeps) {
    this.#deps = deps
  }

  /**
   * Passes the chunks on, and requests the status when the first one arrives. Earlier, the member
   * may still be starting, and after a long download, it may have found or lost its leader.
   */
  async *observe<Chunk>(connection: Connection, chunks: AsyncIterable<Chunk>) {
    for await (const chunk of chunks) {
      this.#status ??= this.#readStatus(connection).catch(() => undefined)
      yield chunk
    }
  }

  /** A learner passes, and so does a member whose status could not be read. */
  async throwIfLeaderless(): Promise<void> {
    const status = await this.#status
    if (status?.leader !== '0' || status.isLearner) return
    const problem = 'the snapshot was saved, but may be outdated, because the member has no leader'
    const hint = 'save from a healthy member, or add --consistency s to accept the data of this one'
    throw new CommandError(problem, { code: 'conditionNotMet', hint })
  }

  async #readStatus({ maintenance }: Connection): Promise<StatusResponse> {
    return maintenance.status({ ...this.#deps.commandTimeout(), signal: this.#deps.signal })
  }
}
