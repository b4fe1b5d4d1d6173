// This HTTP/2 client writes individual frames, so that tests can send what no client library
// allows.
import { once } from 'node:events'
import net from 'node:net'

const preface = Buffer.from('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n')

export const frameType = {
  data: 0,
  headers: 1,
  reset: 3,
  settings: 4,
  ping: 6,
  goaway: 7,
  continuation: 9,
} as const

export const endStream = 1
export const endHeaders = 4

export interface Frame {
  readonly type: number
  readonly flags: number
  readonly stream: number
  readonly payload: Buffer
}

export function frameBytes(
  type: number,
  { flags = 0, stream = 0, payload = Buffer.alloc(0) as Buffer } = {},
): Buffer {
  const header = Buffer.alloc(9)
  header.writeUIntBE(payload.length, 0, 3)
  header[3] = type
  header[4] = flags
  header.writeUInt32BE(stream, 5)
  return Buffer.concat([header, payload])
}

/** Encodes a header block without the HPACK tables: each field is a literal name and value. */
export function headerBlock(fields: readonly (readonly [string, string])[]): Buffer {
  return Buffer.concat(
    fields.flatMap(([name, value]) => [Buffer.of(0), encodeString(name), encodeString(value)]),
  )
}

function encodeString(value: string): Buffer {
  const bytes = Buffer.from(value)
  const size: number[] = []
  let rest = bytes.length
  if (rest < 127) size.push(rest)
  else {
    size.push(127)
    for (rest -= 127; rest >= 128; rest = Math.floor(rest / 128)) size.push((rest % 128) + 128)
    size.push(rest)
  }
  return Buffer.concat([Buffer.from(size), bytes])
}

/** Returns the HEADERS frame that starts a gRPC call. */
export function callHeadersFrame(
  path: string,
  stream: number,
  flags: number = endHeaders,
  metadata: Readonly<Record<string, string>> = {},
): Buffer {
  const payload = headerBlock([
    [':method', 'POST'],
    [':scheme', 'http'],
    [':path', path],
    [':authority', 'localhost'],
    ['content-type', 'application/grpc'],
    ['te', 'trailers'],
    ...Object.entries(metadata),
  ])
  return frameBytes(frameType.headers, { flags, stream, payload })
}

/**
 * A connection that sends exactly the given frames, and reads only if the `reads` option is set.
 */
export class RawHttp2 implements Disposable {
  readonly socket: net.Socket
  readonly received: Frame[] = []
  #buffered: Buffer = Buffer.alloc(0)
  #wake: (() => void) | undefined

  private constructor(socket: net.Socket) {
    this.socket = socket
  }

  static async connect(port: number, { reads = true } = {}): Promise<RawHttp2> {
    const socket = net.connect(port, '127.0.0.1')
    socket.on('error', () => {})
    await once(socket, 'connect')
    const client = new RawHttp2(socket)
    // Send one setting, so that the server does not mistake this for a Go client.
    const payload = Buffer.from([0, 2, 0, 0, 0, 0])
    socket.write(Buffer.concat([preface, frameBytes(frameType.settings, { payload })]))
    if (reads) socket.on('data', (chunk) => client.#read(chunk))
    socket.on('close', () => client.#wake?.())
    return client
  }

  /** Resolves when the kernel has accepted all bytes or the connection is closed. */
  async send(...frames: readonly Buffer[]): Promise<void> {
    await new Promise<void>((resolve) => {
      this.socket.write(Buffer.concat(frames), () => resolve())
    })
  }

  /** Waits for the first matching frame. Returns undefined if the connection closes first. */
  async frame(matches: (frame: Frame) => boolean): Promise<Frame | undefined> {
    for (;;) {
      const found = this.received.find(matches)
      if (found !== undefined || this.socket.destroyed) return found
      await new Promise<void>((resolve) => {
        this.#wake = resolve
      })
    }
  }

  /**
   * Sends a ping and waits for its acknowledgment, which shows that the server has processed all
   * earlier frames.
   */
  async settled(): Promise<void> {
    const payload = Buffer.from('settled?')
    await this.send(frameBytes(frameType.ping, { payload }))
    await this.frame(({ type, flags }) => type === frameType.ping && flags === 1)
  }

  [Symbol.dispose](): void {
    this.socket.destroy()
  }

  #read(chunk: Buffer): void {
    this.#buffered = Buffer.concat([this.#buffered, chunk])
    while (this.#buffered.length >= 9) {
      const end = 9 + this.#buffered.readUIntBE(0, 3)
      if (this.#buffered.length < end) break
      const [type = 0, flags = 0] = this.#buffered.subarray(3, 5)
      const stream = this.#buffered.readUInt32BE(5)
      this.received.push({
        type,
        flags,
        stream,
        payload: Buffer.from(this.#buffered.subarray(9, end)),
      })
      this.#buffered = this.#buffered.subarray(end)
    }
    this.#wake?.()
  }
}
