// This module loads the system's trusted certificate authorities, for TLS connections without
// --cacert. It uses the same locations as Go: on Linux and other Unix systems, the first bundle
// file that exists and every file in certain directories, unless SSL_CERT_FILE or SSL_CERT_DIR
// override them. On macOS and Windows, newer versions of Node.js can read the system store.
import { readdir, readFile, readlink } from 'node:fs/promises'
import path from 'node:path'
import { findPemBlocks, normalizePem } from '../../protocol/grpc/tls/pem.js'
import type { Environment } from '../connection.js'

/** The bundle files of Debian, Fedora, openSUSE, OpenELEC, RHEL and Alpine. */
const bundleFiles = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
]
const certificateDirs = ['/etc/ssl/certs', '/etc/pki/tls/certs']

/**
 * Returns the certificates as PEM text, or undefined if the system has none, in which case Node's
 * built-in list applies.
 */
export async function loadSystemAuthorities(env: Environment): Promise<string | undefined> {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: dirs, NODE_EXTRA_CA_CERTS: extra } = env
  const isOverridden = Boolean(file || dirs)
  const storeTexts = isOverridden ? undefined : readSystemStore()
  const texts = storeTexts ?? [
    await readFirstPem(file ? [file] : bundleFiles),
    ...(await Promise.all((dirs ? dirs.split(':') : certificateDirs).map(readPemDirectory))).flat(),
  ]
  const certificates = new Set(texts.flatMap((text) => findPemBlocks(text, 'CERTIFICATE')))
  if (certificates.size === 0 && !isOverridden) return undefined
  // NODE_EXTRA_CA_CERTS extends Node's built-in list, so it extends the system's list too.
  const extraCertificates = extra ? findPemBlocks(await readPem(extra), 'CERTIFICATE') : []
  return [...new Set([...certificates, ...extraCertificates])].join('')
}

/**
 * Returns the certificate store of macOS or Windows together with the runtime's public roots,
 * because the keychains have only what was added to them, and Windows downloads roots on demand.
 * Returns undefined on other systems and before Node.js 22.15. `getCACertificates` is looked up at
 * run time, because a bundle knows only the exports of the Node.js version that built it.
 */
function readSystemStore(): string[] | undefined {
  if (process.platform !== 'darwin' && process.platform !== 'win32') return undefined
  const tls = process.getBuiltinModule?.('node:tls') ?? {}
  const getCertificates: unknown = Reflect.get(tls, 'getCACertificates')
  if (typeof getCertificates !== 'function') return undefined
  const stored: string[] = getCertificates('system')
  if (stored.length === 0) return []
  return [normalizePem(Buffer.from([...stored, ...getCertificates('bundled')].join('\n')))]
}

async function readFirstPem(names: readonly string[]): Promise<string> {
  for (const name of names) {
    const text = await readPem(name)
    if (text !== '') return text
  }
  return ''
}

/** Reads the files in a directory, skipping symbolic links to other files in the same directory. */
async function readPemDirectory(dir: string): Promise<string[]> {
  const entries = await readdir(dir, { withFileTypes: true }).catch(() => [])
  return Promise.all(
    entries.map(async (entry) => {
      const name = path.join(dir, entry.name)
      const target = entry.isSymbolicLink() ? await readlink(name).catch(() => '') : '/'
      return target.includes('/') ? readPem(name) : ''
    }),
  )
}

/** Returns an empty string for a file that cannot be read. As in Go, that is not an error. */
const readPem = async (file: string): Promise<string> =>
  normalizePem(await readFile(file).catch(() => Buffer.alloc(0)))
