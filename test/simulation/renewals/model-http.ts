// This module replaces `request.ts` and `connection-pool.ts` of `src/server/peer/` in the bundle of
// the simulation, so that a follower's requests reach a function instead of a socket.

export { IdleTimeout, operationTimeoutMs } from '../../../src/server/peer/request.js'

export interface ModelResponse {
  readonly status: number
  readonly body: Buffer
}

type Serve = (path: string, body: Buffer) => Promise<ModelResponse>

/** The simulated peers, by their URLs. */
export const peers = new Map<string, Serve>()

export async function sendRequest(request: { url: string; path: string; body: Uint8Array }) {
  const serve = peers.get(request.url)
  if (serve === undefined) throw new Error('connection refused')
  return { ...(await serve(request.path, Buffer.from(request.body))), headers: {} }
}

export class ConnectionPool {
  readonly hasIdle = true
  closeIdle(): void {}
  close(): void {}
}
