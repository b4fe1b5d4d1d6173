// This proxy sits between a client and an S3 server and injects the faults of networks and
// overloaded servers. It leaves the signed parts of a request unchanged.
import http from 'node:http'
import type { AddressInfo } from 'node:net'

/**
 * With `lost`, the request is executed but the response reports a failure. With `cut`, it is
 * executed and no response is sent. With a number, it is not executed and the response has that
 * HTTP status.
 */
export type Fault = 'none' | 'lost' | 'cut' | number

export interface FaultyS3 {
  readonly endpoint: string
  /** Chooses the fault for each request. If undefined, no faults are injected. */
  fault: ((request: http.IncomingMessage) => Fault) | undefined
  /**
   * The number of requests for each HTTP method, and the total size of their bodies under `bytes`.
   */
  readonly counts: Record<string, number>
  [Symbol.asyncDispose](): Promise<void>
}

const errorCodesByStatus: Readonly<Record<number, string>> = {
  400: 'ExpiredToken',
  403: 'InvalidAccessKeyId',
  503: 'SlowDown',
  507: 'XMinioStorageFull',
}

export async function startFaultyS3(target: string): Promise<FaultyS3> {
  const agent = new http.Agent({ keepAlive: true })
  const server = http.createServer((request, response) => {
    const { method = '', url, headers } = request
    const counts = faulty.counts
    counts[method] = (counts[method] ?? 0) + 1
    counts.bytes = (counts.bytes ?? 0) + Number(headers['content-length'] ?? 0)
    const fault = faulty.fault?.(request) ?? 'none'
    if (typeof fault === 'number') {
      request.resume()
      response
        .writeHead(fault)
        .end(`<Error><Code>${errorCodesByStatus[fault] ?? 'No'}</Code></Error>`)
      return
    }
    const forwarded = http.request(
      new URL(url ?? '', target),
      { method, headers, agent },
      (upstreamResponse) => {
        if (fault === 'none') {
          response.writeHead(upstreamResponse.statusCode ?? 0, upstreamResponse.headers)
          upstreamResponse.pipe(response)
          return
        }
        upstreamResponse.resume()
        if (fault === 'cut') response.destroy()
        else response.writeHead(500).end('<Error><Code>InternalError</Code></Error>')
      },
    )
    forwarded.on('error', () => response.destroy())
    request.pipe(forwarded)
  })
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const faulty: FaultyS3 = {
    endpoint: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    fault: undefined,
    counts: {},
    async [Symbol.asyncDispose]() {
      agent.destroy()
      server.close()
      server.closeAllConnections()
    },
  }
  return faulty
}
