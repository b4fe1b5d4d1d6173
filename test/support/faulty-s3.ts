// faulty-s3.ts: stands between a client and an S3 server, and does what networks and busy servers
// do. What is signed stays as it was.
import http from 'node:http'
import type { AddressInfo } from 'node:net'

/**
 * `lost`: the request is carried out, and the answer says that it was not. `cut`: it is carried
 * out, and no answer comes. A number: it is answered with that status, and not carried out.
 */
export type Fault = 'none' | 'lost' | 'cut' | number

export interface FaultyS3 {
  readonly endpoint: string
  /** Decides about each request; undefined: none has a fault. */
  fault: ((request: http.IncomingMessage) => Fault) | undefined
  /** Requests by their method, and the bytes that came with them. */
  readonly counts: Record<string, number>
  [Symbol.asyncDispose](): Promise<void>
}

const codes: Readonly<Record<number, string>> = {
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
      response.writeHead(fault).end(`<Error><Code>${codes[fault] ?? 'No'}</Code></Error>`)
      return
    }
    const forwarded = http.request(
      new URL(url ?? '', target),
      { method, headers, agent },
      (answer) => {
        if (fault === 'none') {
          response.writeHead(answer.statusCode ?? 0, answer.headers)
          answer.pipe(response)
          return
        }
        answer.resume()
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
