// This module has the abilities of etcd, for a stub of a connection.
import type { Abilities } from '../../src/connection/contracts/abilities.js'

export const allAbilities: Abilities = {
  has: async () => true,
  require: async () => undefined,
  internalKey: undefined,
}
