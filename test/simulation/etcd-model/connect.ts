// This module gives a simulated process the production connection, on a `ModelChannel`.
import { type Connection, type ConnectOptions, connect } from '../../../src/connection/connect.js'
import type { SimulatedProcess } from '../backup/process.js'
import { type CallFaults, ModelChannel } from './channel.js'
import type { ModelCluster } from './cluster.js'

// The connection imports these lazily. Outside a bundle, the first import of a module would take
// real time, in which the virtual clock advances.
import '../../../src/connection/codecs/auth.js'
import '../../../src/connection/codecs/lease.js'
import '../../../src/connection/codecs/maintenance.js'
import '../../../src/connection/kine/identify-server.js'
import '../../../src/connection/server-stream.js'
import '../../../src/connection/watch/change-stream.js'
import '../../../src/connection/watch/live/watch-session.js'

const options: ConnectOptions = {
  endpoints: ['model.invalid:2379'],
  dialTimeoutMs: 0,
  keepaliveTimeMs: 0,
  keepaliveTimeoutMs: 0,
  maxSendBytes: 0,
  maxReceiveBytes: 0,
  tls: { insecureSkipVerify: false, insecureTransport: true },
}

export function connectToModel(
  cluster: ModelCluster,
  process: SimulatedProcess,
  { waitToSend, ...faults }: CallFaults = {},
): Promise<Connection> {
  const { clock, random } = process
  const channel = new ModelChannel({
    ...faults,
    cluster,
    clock,
    random,
    createDelay() {
      let last = Promise.resolve()
      return (deliver) => {
        last = last.then(() => process.delay()).then(deliver)
      }
    },
    async waitToSend() {
      await (waitToSend?.() ?? process.delay())
      while (cluster.now() < cluster.watchesStalledUntilMs) await process.sleep(100)
    },
  })
  // The code of a killed process must not run again to handle a lost connection.
  process.lifetime.onEnd(() => cluster.channels.delete(channel))
  return connect(options, {
    clock,
    random: { below: random, bytes: (count) => Buffer.alloc(count) },
    // The real channel is closed while it waits for its address, so it never uses the network.
    lookup() {},
    wrapChannel(real) {
      void real.close()
      return channel
    },
  })
}
