// port-files.ts: the PEM files behind one port, read anew before each handshake, because
// certificates that renew themselves every day are replaced while the server runs. What is checked
// at the start is checked then, too: files that do not fit together, since only one of them has
// been replaced so far, leave what there was, and so does a file that is missing.
import { createPrivateKey, type X509Certificate } from 'node:crypto'
import type { Files } from '../../platform/files.js'
import type { Log } from '../../platform/log.js'
import { certificatesOf, pemText } from '../../protocol/grpc/tls/pem.js'
import { ConfigError } from '../config.js'

/** Names of files; undefined: there is none. */
export interface PortFileNames {
  certFile: string | undefined
  keyFile: string | undefined
  trustedCaFile: string | undefined
  /** Another pair, for connections that this server dials. */
  clientCertFile?: string | undefined
  clientKeyFile?: string | undefined
}

export interface Pair {
  cert: string
  key: string
}

export interface PortMaterial extends Pair {
  ca: string | undefined
  client: Pair | undefined
}

interface FileParts {
  files: Files
  log: Log
}

export class PortFiles {
  readonly #names: PortFileNames
  readonly #parts: FileParts
  #contents: readonly Buffer[]
  /** As it was at the last look. */
  material: PortMaterial
  /** Of the looks that began, the last one whose result counts: reads may overtake each other. */
  #counted = 0
  #begun = 0
  /** Why new files were not taken, told once. */
  #problem = ''

  private constructor(
    names: PortFileNames,
    parts: FileParts,
    { contents, material }: { contents: readonly Buffer[]; material: PortMaterial },
  ) {
    this.#names = names
    this.#parts = parts
    this.#contents = contents
    this.material = material
  }

  /** @throws ConfigError naming the file that cannot be used */
  static async open(names: PortFileNames, parts: FileParts): Promise<PortFiles> {
    checkNames(names)
    const contents = await readAll(names, parts.files)
    return new PortFiles(names, parts, { contents, material: materialOf(names, contents) })
  }

  /** The same object as long as no file changed. Never rejects. */
  async look(): Promise<PortMaterial> {
    const turn = ++this.#begun
    try {
      const contents = await readAll(this.#names, this.#parts.files)
      if (turn < this.#counted) return this.material
      this.#counted = turn
      if (contents.every((each, at) => this.#contents[at]?.equals(each))) return this.material
      this.material = materialOf(this.#names, contents)
      this.#contents = contents
      this.#problem = ''
      this.#parts.log.info('took new certificate files', { 'cert-file': this.#names.certFile })
    } catch (error) {
      const { message } = error as Error
      if (message !== this.#problem) {
        this.#parts.log.warn('cannot take new certificate files yet', { error: message })
      }
      this.#problem = message
    }
    return this.material
  }
}

const listed = (names: PortFileNames): (string | undefined)[] => [
  ...[names.certFile, names.keyFile, names.trustedCaFile],
  ...[names.clientCertFile, names.clientKeyFile],
]

/** @throws ConfigError with etcd's texts */
function checkNames({ certFile, keyFile, clientCertFile, clientKeyFile }: PortFileNames): void {
  if (certFile === undefined || keyFile === undefined) {
    const pair = `[key: ${keyFile ?? ''}, cert: ${certFile ?? ''}]`
    throw new ConfigError(`KeyFile and CertFile must both be present${pair}`)
  }
  if ((clientCertFile === undefined) !== (clientKeyFile === undefined)) {
    const pair = `key: ${clientKeyFile ?? ''}, cert: ${clientCertFile ?? ''}]`
    const what = 'ClientKeyFile and ClientCertFile must both be present or both absent'
    throw new ConfigError(`${what}: ${pair}`)
  }
}

/** In the order of `listed`; empty for a file that was not named. */
function readAll(names: PortFileNames, files: Files): Promise<Buffer[]> {
  return Promise.all(
    listed(names).map((file) => (file === undefined ? Buffer.alloc(0) : readFile(files, file))),
  )
}

export async function readFile(files: Files, file: string): Promise<Buffer> {
  try {
    return await files.readFile(file)
  } catch (error) {
    throw new ConfigError((error as Error).message, { cause: error })
  }
}

function materialOf(names: PortFileNames, contents: readonly Buffer[]): PortMaterial {
  const [cert = '', key = '', ca = '', clientCert = '', clientKey = ''] = contents.map(pemText)
  const { certFile = '', keyFile = '', trustedCaFile, clientCertFile, clientKeyFile = '' } = names
  checkPair({ cert, key }, { certFile, keyFile })
  if (trustedCaFile !== undefined) firstOf(ca, trustedCaFile)
  if (clientCertFile === undefined) return { cert, key, ca: ca || undefined, client: undefined }
  const client = { cert: clientCert, key: clientKey }
  checkPair(client, { certFile: clientCertFile, keyFile: clientKeyFile })
  return { cert, key, ca: ca || undefined, client }
}

/** For a port whose certificate is not from a file. @throws ConfigError */
export async function readAuthority(file: string, files: Files): Promise<string> {
  const ca = pemText(await readFile(files, file))
  firstOf(ca, file)
  return ca
}

function checkPair(
  { cert, key }: Pair,
  { certFile, keyFile }: { certFile: string; keyFile: string },
): void {
  const certificate = firstOf(cert, certFile)
  let isPair: boolean
  try {
    isPair = certificate.checkPrivateKey(createPrivateKey(key))
  } catch (error) {
    throw new ConfigError(`${keyFile}: not a private key in PEM form`, { cause: error })
  }
  if (!isPair) throw new ConfigError(`${keyFile} is not the private key of ${certFile}`)
}

/** The first of the file's certificates, all of which have to be well-formed. */
function firstOf(pem: string, file: string): X509Certificate {
  const message = `${file}: not a certificate in PEM form`
  let first: X509Certificate | undefined
  try {
    first = certificatesOf(pem)[0]
  } catch (error) {
    throw new ConfigError(message, { cause: error })
  }
  if (first === undefined) throw new ConfigError(message)
  return first
}
