// This benchmark measures the least time that any executable made with bun can take, compared with
// etcdctl's `get`. One program exits at once. The others send the bytes of a prepared `get`, with
// and without TLS, and exit when the status OK arrives. They are compiled as tsctl is.
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import { compile } from '../../packaging/bun.mjs'
import { hostTarget } from '../../packaging/targets.mjs'
import { encodeBytesField } from '../../src/protocol/etcd/field-writer.js'
import { connectionPreface } from '../../src/protocol/grpc/h2/frame-splitter.js'
import { FrameWriter } from '../../src/protocol/grpc/h2/frame-writer.js'
import { flag, frameType } from '../../src/protocol/grpc/h2/frames.js'
import { encodeFirstHeaders } from '../../src/protocol/grpc/h2/literals.js'
import { callFields, connectionFields } from '../../src/protocol/grpc/header-fields.js'
import { compareSamples, type Print } from '../harness/comparison.js'
import { timeCommandsMs } from '../harness/launcher.js'
import { clientEnv, type Program } from '../harness/processes.js'
import { tlsFiles, tlsFlags } from '../harness/servers.js'

interface FloorOptions {
  readonly dir: string
  readonly print: Print
  readonly ports: { readonly plain: number; readonly tls: number }
  readonly etcdctl: Program
}

const key = 'bench/first'

export async function benchFloor({ dir, print, ports, etcdctl }: FloorOptions): Promise<void> {
  const get = [...etcdctl.argv, 'get', key]
  const rows = [
    { label: 'floor: an empty program', source: 'process.exit(0)', theirs: get },
    { label: 'floor: one request', source: requestSource(ports.plain, 'http'), theirs: get },
    {
      label: 'floor: one request, TLS',
      source: requestSource(ports.tls, 'https'),
      theirs: [...get, ...tlsFlags],
      endpoint: `https://127.0.0.1:${ports.tls}`,
    },
  ]
  for (const [index, { label, source, theirs, endpoint }] of rows.entries()) {
    const program = compileProgram(source, path.join(dir, `floor-${index}`))
    const env = { ...clientEnv(ports.plain), ...(endpoint && { ETCDCTL_ENDPOINTS: endpoint }) }
    const options = { env, dir, executables: [program] }
    const [samples = [], baseline = []] = await timeCommandsMs([[program], theirs], options)
    const sides = [
      { name: 'executable', samples },
      { name: etcdctl.name, samples: baseline },
    ] as const
    print(compareSamples(label, ...sides, { digits: 1, unit: 'ms' }))
  }
}

function compileProgram(source: string, file: string): string {
  writeFileSync(`${file}.mjs`, source)
  compile(hostTarget(), { entryPoint: `${file}.mjs`, outfile: file })
  return file
}

function requestSource(port: number, scheme: 'http' | 'https'): string {
  const files = Object.entries(tlsFiles).map(
    ([name, file]) => `${name}: Bun.file(${JSON.stringify(file)})`,
  )
  const tls = `tls: { ${files}, ALPNProtocols: Buffer.from('\\x02h2') },`
  const request = JSON.stringify(encodeRequest(port, scheme).toString('latin1'))
  const send = `(socket) { socket.write(Buffer.from(${request}, 'latin1')) }`
  return `Bun.connect({
    hostname: '127.0.0.1',
    port: ${port},
    ${scheme === 'https' ? tls : ''}
    socket: {
      ${scheme === 'https' ? 'handshake' : 'open'}${send},
      data(_, chunk) { if (chunk.includes('grpc-status\\x010')) process.exit(0) },
      close() { process.exit(1) },
    },
  })`
}

/** Returns all that a client must send on a new connection to read `key`. */
function encodeRequest(port: number, scheme: 'http' | 'https'): Buffer {
  const message = encodeBytesField(1, Buffer.from(key))
  const headers = encodeFirstHeaders([
    ...connectionFields({ host: '127.0.0.1', port }, scheme),
    ...callFields({ path: '/etcdserverpb.KV/Range', timeout: undefined, metadata: {} }, 'floor'),
  ])
  const [streamId, messagePrefixBytes] = [1, 5]
  const frames = new FrameWriter()
  frames.writeBytes(connectionPreface)
  frames.writeHeader(frameType.settings, 0, 0, 0)
  frames.writeFrame(frameType.headers, flag.endHeaders, streamId, headers)
  frames.writeHeader(frameType.data, flag.endStream, streamId, messagePrefixBytes + message.length)
  frames.writeMessagePrefix(message.length)
  frames.writeBytes(message)
  return Buffer.concat(frames.take())
}
