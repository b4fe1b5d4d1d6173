// header.ts: the ResponseHeader of every answer, as bytes and as a message. The two ids never
// change, so their bytes are made once.
//
// The revision is the one at which the request was applied or read, and the caller must have kept
// it: by the time of the answer the store may have gone on.

import { numberFieldSize, writeNumberField } from '../../protocol/etcd/field-writer.js'
import { ResponseHeader } from '../../protocol/etcd/gen/rpc.js'

export class ResponseHeaders {
  readonly #encodedIds: Uint8Array
  readonly #clusterId: string
  readonly #memberId: string
  readonly #term: () => number
  /** What was encoded last: one write is often told to many watchers. */
  #cached = { revision: -1, term: -1, bytes: Buffer.alloc(0) }

  /** `term`: the raft term of this member now. */
  constructor(ids: { clusterId: bigint; memberId: bigint }, term: () => number) {
    this.#clusterId = ids.clusterId.toString()
    this.#memberId = ids.memberId.toString()
    this.#term = term
    this.#encodedIds = ResponseHeader.encode({
      cluster_id: this.#clusterId,
      member_id: this.#memberId,
      revision: '0',
      raft_term: '0',
    }).finish()
  }

  /** Encoded header, to be copied and not changed; `revision` 0 leaves the revision out. */
  encoded(revision: number): Buffer {
    const term = this.#term()
    const cached = this.#cached
    if (cached.revision === revision && cached.term === term) return cached.bytes
    const out = Buffer.allocUnsafe(
      this.#encodedIds.length + numberFieldSize(revision) + numberFieldSize(term),
    )
    out.set(this.#encodedIds)
    writeNumberField(
      out,
      writeNumberField(out, this.#encodedIds.length, 0x18, revision),
      0x20,
      term,
    )
    this.#cached = { revision, term, bytes: out }
    return out
  }

  message(revision: number): ResponseHeader {
    return {
      cluster_id: this.#clusterId,
      member_id: this.#memberId,
      revision: String(revision),
      raft_term: String(this.#term()),
    }
  }
}

/** Header of one operation inside a Txn answer: only the revision. */
export function encodeOperationHeader(revision: number): Buffer {
  const out = Buffer.allocUnsafe(numberFieldSize(revision))
  writeNumberField(out, 0, 0x18, revision)
  return out
}
