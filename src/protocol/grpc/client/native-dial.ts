// This module declares the dialer for a runtime's own plaintext sockets, which `dial()` prefers.
// Node has none besides `node:net`. The single executable uses native-dial-bun.ts.
import type { Address } from '../address.js'
import type { ClientSocket } from './client-socket.js'

export const dialNatively: ((address: Address) => ClientSocket) | undefined = undefined
