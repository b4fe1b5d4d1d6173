// This module fails a call whose response comes from another cluster than the earlier responses.
// If the endpoints of a connection belong to two clusters, a failover would otherwise join pages of
// both into one result. Every response header has the cluster ID, so this needs no extra request.

import type { CallOptions, Channel } from '../../protocol/grpc/client/channel.js'
import { replaceCalls } from './replace-calls.js'

/** An endpoint, with the cluster ID in decimal that its response had. */
export interface EndpointCluster {
  readonly endpoint: string
  readonly clusterId: string | undefined
}

/** After `stop()`, the channels that `wrap()` has returned accept responses of any cluster. */
export function createSingleClusterCheck(
  createError: (endpoints: readonly EndpointCluster[]) => Promise<Error>,
): { wrap(channel: Channel): Channel; stop(): void } {
  let first: EndpointCluster | undefined
  let isStopped = false

  /** Returns the options for one call, and the function that checks each of its responses. */
  function startCall(options: CallOptions = {}) {
    let endpoint = ''
    const onPeer = (name: string): void => {
      endpoint = name
      options.onPeer?.(name)
    }
    const check = async (response: Buffer): Promise<Buffer> => {
      const clusterId = isStopped ? undefined : readClusterId(response)
      if (clusterId === undefined) return response
      first ??= { endpoint, clusterId }
      if (clusterId !== first.clusterId) throw await createError([first, { endpoint, clusterId }])
      return response
    }
    return { options: { ...options, onPeer }, check }
  }

  const wrap = (channel: Channel): Channel =>
    replaceCalls(channel, {
      unary(path, request, callOptions) {
        const { options, check } = startCall(callOptions)
        return channel.unary(path, request, options).then(check)
      },
      stream(path, callOptions) {
        const { options, check } = startCall(callOptions)
        const stream = channel.stream(path, options)
        if (isStopped) return stream
        const iterate = stream[Symbol.asyncIterator].bind(stream)
        stream[Symbol.asyncIterator] = () => {
          const responses = iterate()
          const next = async () => {
            const result = await responses.next()
            if (!result.done) await check(result.value)
            return result
          }
          return { next, ...(responses.return && { return: responses.return.bind(responses) }) }
        }
        return stream
      },
    })
  const stop = (): void => {
    isStopped = true
  }
  return { wrap, stop }
}

/**
 * A response begins with its header, and that with the cluster ID: `0a LENGTH 08 VARINT`. A header
 * is shorter than 128 bytes, so its length takes one byte.
 */
function readClusterId(response: Buffer): string | undefined {
  const [tag, length = 0, idTag] = response
  if (tag !== 0x0a || length === 0 || length >= 0x80 || idTag !== 0x08) return undefined
  let id = 0n
  for (const [index, byte] of response.subarray(3, 13).entries()) {
    id |= BigInt(byte & 0x7f) << BigInt(7 * index)
    if (byte < 0x80) break
  }
  return String(id)
}
