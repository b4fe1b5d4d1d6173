// This module returns the paths of the certificates and keys in fixtures/tls.
import path from 'node:path'

export const tlsFixture = (name: string): string =>
  path.join(import.meta.dirname, '../../fixtures/tls', name)
