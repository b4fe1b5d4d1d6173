// This module gives a test server access to the operations of a client that write their key again
// when it is lost. The access is not part of the client's public type, and uses a registered
// symbol, because the client and the test server may be in different bundles.

/** Each function ends one operation. A wait that it ends throws an error with `reason`. */
export type KeyRestorers = Set<(reason: string) => Promise<void>>

const property = Symbol.for('tsctl.keyRestorers')

export function exposeKeyRestorers(client: object, restorers: KeyRestorers): void {
  Object.defineProperty(client, property, { value: restorers })
}

export const keyRestorersOf = (client: object): KeyRestorers =>
  Reflect.get(client, property) ?? new Set()
