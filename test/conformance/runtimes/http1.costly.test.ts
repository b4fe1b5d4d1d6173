// Checks that the executable's server limits the time for HTTP/1.1 headers, as that on Node does.
import { once } from 'node:events'
import net from 'node:net'
import { expect, onTestFinished, test } from 'vitest'
import { freePorts } from '../../support/network/free-ports.js'
import { needsExecutable, startScript } from './runtimes.js'

test(
  'the peer port closes only a connection whose headers do not end',
  needsExecutable,
  async () => {
    const [clientPort, peerPort] = await freePorts(2)
    const server = startScript(
      'executable',
      `tsctl server --data-dir data --listen-client-urls $CLIENT --advertise-client-urls $CLIENT \\
       --listen-peer-urls $PEER --initial-advertise-peer-urls $PEER \\
       --initial-cluster default=$PEER &
     tsctl --endpoints $CLIENT status --wait 1m; wait`,
      { CLIENT: `http://127.0.0.1:${clientPort}`, PEER: `http://127.0.0.1:${peerPort}` },
    )
    await server.waitForOutput('1 of 1 members healthy')
    const headers = 'GET /version HTTP/1.1\r\nHost: 127.0.0.1\r\n'
    function send(text: string): net.Socket {
      const socket = net.connect(peerPort, '127.0.0.1').resume()
      onTestFinished(() => void socket.destroy())
      socket.write(text)
      return socket
    }
    const active = send(`${headers}\r\n`).on('data', () => active.write(`${headers}\r\n`))
    await once(active, 'data')
    await once(send(headers), 'close')
    expect(active.readableEnded).toBe(false)
  },
)
