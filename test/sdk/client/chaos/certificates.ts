// `Certificates` holds the TLS files of the chaos run. The members and the administrator use the
// fixtures. The programs use a self-signed certificate without a user name, which can be renewed.
import { randomBytes } from 'node:crypto'
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { createSelfSignedCertificate } from '../../../../src/server/tls/self-signed.js'
import { tlsFixture } from '../../../support/network/tls-fixture.js'

/** Paths or PEM texts, depending on the use. */
export interface TlsFiles {
  ca: string
  cert: string
  key: string
}

/** The certificate names the user `root`, so the administrator needs no token. */
export const adminFiles: TlsFiles = {
  ca: tlsFixture('ca.crt'),
  cert: tlsFixture('client.crt'),
  key: tlsFixture('client.key'),
}

export const readTlsFiles = ({ ca, cert, key }: TlsFiles): TlsFiles => ({
  ca: readFileSync(ca, 'utf8'),
  cert: readFileSync(cert, 'utf8'),
  key: readFileSync(key, 'utf8'),
})

export class Certificates {
  readonly programFiles: TlsFiles
  readonly #trustedFile: string

  constructor(dir: string) {
    const cert = path.join(dir, 'program.crt')
    this.programFiles = { ca: adminFiles.ca, cert, key: path.join(dir, 'program.key') }
    this.#trustedFile = path.join(dir, 'trusted.crt')
    this.renew()
  }

  get serverFlags(): string[] {
    return [
      `--cert-file=${tlsFixture('server.crt')}`,
      `--key-file=${tlsFixture('server.key')}`,
      `--trusted-ca-file=${this.#trustedFile}`,
      '--client-cert-auth',
    ]
  }

  /** Replaces the programs' files. A member that starts afterwards rejects the former ones. */
  renew(): void {
    const options = { nowMs: Date.now(), serial: randomBytes(15) }
    const { cert, key } = createSelfSignedCertificate(['127.0.0.1'], options)
    writeFileSync(this.programFiles.key, key)
    writeFileSync(this.programFiles.cert, cert)
    writeFileSync(this.#trustedFile, readFileSync(adminFiles.ca, 'utf8') + cert)
  }
}
