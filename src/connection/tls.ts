// tls.ts: the PEM files of --cert, --key and --cacert, read and checked before anything is
// dialled, with etcdctl's texts. Loaded only when a TLS setting is given.
import { createPrivateKey, X509Certificate } from 'node:crypto'
import { readFileSync } from 'node:fs'
import { readFile } from 'node:fs/promises'
import { systemReason } from '../platform/system-error.js'
import type { TlsOptions } from '../protocol/grpc/client/channel.js'
import { certificatesOf, pemText } from '../protocol/grpc/tls/pem.js'
import type { TlsSettings } from './connection.js'
import type { Sign } from './diagnosis/diagnosis.js'
import { ConnectionError, FileError } from './errors.js'
import type { Environment } from './system-authorities.js'

/** Throws a ConnectionError of exit code 128. */
export async function readTls(tls: TlsSettings): Promise<TlsOptions> {
  for (const option of ['cert', 'key', 'cacert'] as const) {
    if (tls[option] === '') throw problem(`empty string is passed to --${option} option`)
  }
  return {
    ...(await readPair(tls)),
    ...(tls.cacert !== undefined && { ca: await readAuthorities(tls.cacert) }),
    ...(tls.serverName !== undefined && { serverName: tls.serverName }),
    ...(tls.insecureSkipVerify && { insecureSkipVerify: true }),
  }
}

/** The settings with the machine's authorities, unless they name some or need none. */
export async function withAuthorities(options: TlsOptions, env: Environment): Promise<TlsOptions> {
  if (options.ca !== undefined || options.insecureSkipVerify) return options
  const { systemAuthorities } = await import('./system-authorities.js')
  const ca = await systemAuthorities(env)
  return ca === undefined ? options : { ...options, ca }
}

async function readPair({ cert, key }: TlsSettings): Promise<Pick<TlsOptions, 'cert' | 'key'>> {
  if (cert === undefined && key === undefined) return {}
  if (cert === undefined || key === undefined) {
    const pair = `[key: ${key ?? ''}, cert: ${cert ?? ''}]`
    const sign = cert === undefined ? 'noCertificate' : 'noKey'
    const fault = fileError(sign, cert ?? key)
    throw problem(`KeyFile and CertFile must both be present${pair}`, fault)
  }
  const pair = { cert: await read(cert), key: await read(key) }
  const certificate = firstCertificate(pair.cert, cert)
  if (pair.key === '') throw noPem('key', key)
  if (!/-----BEGIN (.* )?PRIVATE KEY-----/.test(pair.key)) throw wrongPem(pair.key, 'key', key)
  let isPair: boolean
  try {
    isPair = certificate.checkPrivateKey(createPrivateKey(pair.key))
  } catch (error) {
    const isEncrypted = /-----BEGIN ENCRYPTED |^Proc-Type: 4,ENCRYPTED/m.test(pair.key)
    const fault = fileError(isEncrypted ? 'keyEncrypted' : 'noKeyInFile', key, error)
    throw problem('tls: failed to parse private key', fault)
  }
  if (!isPair) {
    const facts = { file: shownFile(key), cert: shownFile(cert) }
    const fault = new FileError({ sign: 'keyOfAnother', facts })
    throw problem('tls: private key does not match public key', fault)
  }
  return pair
}

async function readAuthorities(file: string): Promise<string> {
  const pem = await read(file)
  // Go takes such a file for an empty list of authorities, and then no server can be verified:
  // every call runs into its deadline. The reason is known here, so it is said here.
  firstCertificate(pem, file)
  return pem
}

function firstCertificate(pem: string, file: string): X509Certificate {
  if (pem === '') throw noPem('certificate', file)
  let certificates: readonly X509Certificate[]
  try {
    certificates = certificatesOf(pem)
  } catch (error) {
    throw problem('x509: malformed certificate', fileError('unfitFile', file, error))
  }
  const [first] = certificates
  if (first === undefined) throw wrongPem(pem, 'certificate', file)
  return first
}

/** Programs may have the text itself, which no file name looks like. */
async function read(file: string): Promise<string> {
  if (file.includes('-----BEGIN ')) return pemText(Buffer.from(file))
  try {
    return pemText(await readFile(file))
  } catch (error) {
    const { syscall = 'open' } = error as NodeJS.ErrnoException
    throw problem(systemReason(syscall, file, error), error)
  }
}

type What = 'certificate' | 'key'

const noPem = (what: What, file: string): ConnectionError =>
  problem(`tls: failed to find any PEM data in ${what} input`, unfit(what, file))

const unfit = (what: What, file: string): FileError =>
  fileError(what === 'key' ? 'noKeyInFile' : 'unfitFile', file)

const fileError = (sign: Sign, file: string | undefined, cause?: unknown): FileError =>
  new FileError({ sign, facts: { file: shownFile(file ?? '') } }, cause)

/** Programs may have given the text itself. */
const shownFile = (file: string): string => (file.includes('-----BEGIN ') ? 'the text' : file)

function wrongPem(pem: string, what: What, file: string): ConnectionError {
  const fault = unfit(what, file)
  const found = [...pem.matchAll(/-----BEGIN ([^-]+)-----/g)].map(([, type]) => type ?? '')
  const isOnly = (wanted: RegExp) => found.length === 1 && wanted.test(found[0] ?? '')
  if (what === 'certificate' && isOnly(/PRIVATE KEY$/)) {
    return problem(
      'tls: failed to find certificate PEM data in certificate input, ' +
        'but did find a private key; PEM inputs may have been switched',
      fault,
    )
  }
  if (what === 'key' && isOnly(/^CERTIFICATE$/)) {
    const found = 'tls: found a certificate rather than a key in the PEM for the private key'
    return problem(found, fault)
  }
  const wanted =
    what === 'key' ? 'PEM block with type ending in "PRIVATE KEY"' : '"CERTIFICATE" PEM block'
  const skipped = `after skipping PEM blocks of the following types: [${found.join(' ')}]`
  return problem(`tls: failed to find ${wanted} in ${what} input ${skipped}`, fault)
}

const problem = (message: string, cause?: unknown): ConnectionError =>
  new ConnectionError(message, { exitCode: 128, ...(cause !== undefined && { cause }) })

/**
 * Certificates are renewed while programs run: what their files say now, read again before each
 * connection is dialled. What cannot be used, as a key without its new certificate yet, leaves
 * things as they were, and the object is the same as before.
 */
export function renewingTls(
  { cert, key, cacert: ca }: TlsSettings,
  first: TlsOptions,
): () => TlsOptions {
  const files = Object.entries({ cert, key, ca }).filter(([, file]) => isFile(file))
  let last = first
  return () => {
    try {
      const read = files.map(([name, file = '']) => [name, pemText(readFileSync(file))] as const)
      const isNew = read.some(([name, text]) => text !== last[name as 'cert' | 'key' | 'ca'])
      const next: TlsOptions = { ...last, ...Object.fromEntries(read) }
      if (isNew && isPair(next)) last = next
    } catch {
      // Half written, or gone for a moment.
    }
    return last
  }
}

/** Programs may have given the text itself. */
const isFile = (file: string | undefined): boolean =>
  file !== undefined && !file.includes('-----BEGIN ')

function isPair({ cert, key }: TlsOptions): boolean {
  if (cert === undefined || key === undefined) return true
  return new X509Certificate(cert).checkPrivateKey(createPrivateKey(key))
}
