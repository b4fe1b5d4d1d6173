// This gRPC client applies backpressure. Its flow-control window is 1 KiB and stays closed until
// the test reads, so the server has to buffer the rest.
import { type ClientHttp2Session, connect } from 'node:http2'
import type { ClientStream } from '../../../src/protocol/grpc/client/channel.js'
import { frameMessage, MessageReader } from '../../../src/protocol/grpc/message-framing.js'

const windowBytes = 1024

export class SmallWindowClient {
  readonly #session: ClientHttp2Session

  constructor(port: number) {
    const settings = { initialWindowSize: windowBytes }
    this.#session = connect(`http://127.0.0.1:${port}`, { settings })
  }

  stream(path: string): ClientStream {
    const headers = { ':method': 'POST', ':path': path, 'content-type': 'application/grpc' }
    const stream = this.#session.request(headers)
    stream.on('error', () => {}) // The iterator reports errors.
    return {
      async write(message) {
        stream.write(frameMessage(message))
      },
      end: () => void stream.end(),
      cancel: () => stream.close(),
      abandon: () => stream.close(),
      async *[Symbol.asyncIterator]() {
        const messages: Buffer[] = []
        const reader = new MessageReader({ maxBytes: 2 ** 31 - 1, side: 'client' }, (message) =>
          messages.push(message),
        )
        for await (const chunk of stream) {
          reader.push(chunk as Buffer)
          yield* messages.splice(0)
        }
      },
    }
  }

  async close(): Promise<void> {
    await new Promise<void>((resolve) => {
      this.#session.once('close', resolve)
      this.#session.destroy()
    })
  }
}
