// This module gives a test server access to the operations of a client that write their key again
// when it is lost. The access is not part of the client's public type, and uses a registered
// symbol, because the client and the test server may be in different bundles.

/** Each function ends one operation. A wait that it ends throws an error with `reason`. */
export type KeyRestorers = Set<(reason: string) => Promise<void>>

const property = Symbol.for('tsctl.keyRestorers')

/** Makes the operations of `owner`, a client or a server with clients, available. */
export function exposeKeyRestorers(owner: object, get: () => KeyRestorers): void {
  Object.defineProperty(owner, property, { get })
}

export const keyRestorersOf = (owner: object): KeyRestorers =>
  Reflect.get(owner, property) ?? new Set()
