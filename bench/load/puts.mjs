// This script sends the number of puts given as its argument over one connection, using the built
// client library. It is plain JavaScript because its startup time is part of the measurement.
import { connect } from '../../dist/index.js'

const inFlight = 128
const count = Number(process.argv[2])
const connection = await connect({ endpoints: [process.env.ETCDCTL_ENDPOINTS] })
let next = 0
async function worker() {
  while (next < count) {
    await connection.kv.put({ key: Buffer.from(`bench/put/${next++}`), value: Buffer.from('v') })
  }
}
await Promise.all(Array.from({ length: inFlight }, worker))
await connection.close()
