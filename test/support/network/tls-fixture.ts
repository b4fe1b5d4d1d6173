// This module returns the paths of the certificates and keys in fixtures/tls.
import path from 'node:path'

export const tlsFixture = (name: string): string =>
  path.join(import.meta.dirname, '../../../fixtures/tls', name)

/** The files of a TLS server that requires a client certificate from `ca`. */
export interface ServerTlsFiles {
  readonly ca: string
  readonly cert: string
  readonly key: string
}

export const serverTlsFiles: ServerTlsFiles = {
  ca: tlsFixture('ca.crt'),
  cert: tlsFixture('server.crt'),
  key: tlsFixture('server.key'),
}

/** Returns the flags with which etcd, its grpc-proxy and the bundled server serve TLS. */
export const serverTlsFlags = ({ ca, cert, key }: ServerTlsFiles): string[] => [
  `--trusted-ca-file=${ca}`,
  `--cert-file=${cert}`,
  `--key-file=${key}`,
]
