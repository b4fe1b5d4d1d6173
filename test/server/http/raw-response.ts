// Sends raw bytes to an HTTP server and reads until it closes the connection. The response is
// normalized so that the responses of two servers can be compared.
import { once } from 'node:events'
import net from 'node:net'

export interface RawResponse {
  status: string
  headers: string[]
  body: string
}

/**
 * Sends `bytes` and returns the response without the HTTP version, the date and the
 * connection-level headers.
 */
export async function sendRawRequest(
  endpoint: string,
  bytes: string,
  { isHalfClosed = false } = {},
): Promise<RawResponse> {
  const [host = '', port] = endpoint.split(':')
  const socket = net.connect(Number(port), host)
  if (isHalfClosed) socket.end(bytes)
  else socket.write(bytes)
  const chunks: Buffer[] = []
  socket.on('data', (chunk: Buffer) => chunks.push(chunk))
  await once(socket, 'close')
  const [head = '', ...body] = Buffer.concat(chunks).toString().split('\r\n\r\n')
  const [first = '', ...lines] = head.split('\r\n')
  const lowerCased = lines.map((line) => line.replace(/^[^:]*/, (name) => name.toLowerCase()))
  const volatileHeader = /^(date|content-length|connection|keep-alive|transfer-encoding):/
  const headers = lowerCased.filter((line) => !volatileHeader.test(line)).sort()
  return { status: first.replace(/^HTTP\/1\.\d /, ''), headers, body: body.join('\r\n\r\n') }
}
