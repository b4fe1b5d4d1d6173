// system-authorities.ts: whom this machine trusts to vouch for servers, where no --cacert says it.
// The places are those of Go's clients: on Linux and other Unix systems one file, the first that is
// there, and every file in some folders; SSL_CERT_FILE and SSL_CERT_DIR name others. macOS and
// Windows have a store that newer versions of Node can read. Loaded only for TLS.
import { readdir, readFile, readlink } from 'node:fs/promises'
import path from 'node:path'
import { normalizePem, pemBlocks } from '../protocol/grpc/tls/pem.js'

export type Environment = Readonly<Record<string, string | undefined>>

/** Debian, Fedora, openSUSE, OpenELEC, RHEL, Alpine. */
const bundleFiles = [
  '/etc/ssl/certs/ca-certificates.crt',
  '/etc/pki/tls/certs/ca-bundle.crt',
  '/etc/ssl/ca-bundle.pem',
  '/etc/pki/tls/cacert.pem',
  '/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem',
  '/etc/ssl/cert.pem',
]
const certificateDirs = ['/etc/ssl/certs', '/etc/pki/tls/certs']

/** A PEM text. Undefined where the machine has no store: Node's own list is then as good. */
export async function loadSystemAuthorities(env: Environment): Promise<string | undefined> {
  const { SSL_CERT_FILE: file, SSL_CERT_DIR: dirs, NODE_EXTRA_CA_CERTS: extra } = env
  const isOverridden = Boolean(file || dirs)
  const storeTexts = isOverridden ? undefined : readSystemStore()
  const texts = storeTexts ?? [
    await readFirstPem(file ? [file] : bundleFiles),
    ...(await Promise.all((dirs ? dirs.split(':') : certificateDirs).map(readPemDirectory))).flat(),
  ]
  const certificates = new Set(texts.flatMap((text) => pemBlocks(text, 'CERTIFICATE')))
  if (certificates.size === 0 && !isOverridden) return undefined
  // What Node is told to trust beside its own list is trusted beside the machine's, too.
  const extraCertificates = extra ? pemBlocks(await readPem(extra), 'CERTIFICATE') : []
  return [...new Set([...certificates, ...extraCertificates])].join('')
}

/**
 * Since Node 22.15 there is a way to the store of macOS and of Windows. Not an import: bundles know
 * only what modules have on the version of Node that made them.
 */
function readSystemStore(): string[] | undefined {
  if (process.platform !== 'darwin' && process.platform !== 'win32') return undefined
  const tls = process.getBuiltinModule?.('node:tls') ?? {}
  const getCertificates: unknown = Reflect.get(tls, 'getCACertificates')
  return typeof getCertificates === 'function'
    ? [normalizePem(Buffer.from(getCertificates('system').join('\n')))]
    : undefined
}

async function readFirstPem(names: readonly string[]): Promise<string> {
  for (const name of names) {
    const text = await readPem(name)
    if (text !== '') return text
  }
  return ''
}

/** Of the folder's files, those left out that are only other names for one in the same folder. */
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

/** Empty for what cannot be read: as in Go, that is no error. */
const readPem = async (file: string): Promise<string> =>
  normalizePem(await readFile(file).catch(() => Buffer.alloc(0)))
