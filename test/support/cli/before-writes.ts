// This helper lets a test act at an exact point of a command that runs on a real connection.
import { connect } from '../../../src/connection/connect.js'

/** Returns a `connect` whose connections call `action` before each write of a plan. */
export const beforeWrites =
  (action: () => void): typeof connect =>
  async (options, deps) => {
    const connection = await connect(options, deps)
    const { kv } = connection
    const txn = kv.txn.bind(kv)
    kv.txn = (request, call) => {
      // A transaction without comparisons only reads keys for the plan.
      if (request.compare?.length) action()
      return txn(request, call)
    }
    return Object.defineProperty(connection, 'kv', { value: kv })
  }
