// port-files.ts: the PEM files behind one port, read anew before each handshake, because
// certificates that renew themselves every day are replaced while the server runs. What is checked
// at the start is checked then, too: files that do not fit together, since only one of them has
// been replaced so far, leave what there was, and so does a file that is missing.
import { createPrivateKey, type X509Certificate } from 'node:crypto'
import type { Files } from '../../platform/files.js'
import type { Log } from '../../platform/log.js'
import { normalizePem, parseCertificates } from '../../protocol/grpc/tls/pem.js'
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

export interface CertKeyPair {
  cert: string
  key: string
}

export interface PortMaterial extends CertKeyPair {
  ca: string | undefined
  client: CertKeyPair | undefined
}

interface PortFilesDeps {
  files: Files
  log: Log
}

export class PortFiles {
  readonly #names: PortFileNames
  readonly #deps: PortFilesDeps
  #contents: readonly Buffer[]
  /** As it was at the last look. */
  material: PortMaterial
  /** Of the looks that began, the last one whose result counts: reads may overtake each other. */
  #lastAppliedReload = 0
  #reloadCount = 0
  /** Why new files were not taken, told once. */
  #lastError = ''

  private constructor(
    names: PortFileNames,
    deps: PortFilesDeps,
    { contents, material }: { contents: readonly Buffer[]; material: PortMaterial },
  ) {
    this.#names = names
    this.#deps = deps
    this.#contents = contents
    this.material = material
  }

  /** @throws ConfigError naming the file that cannot be used */
  static async open(names: PortFileNames, deps: PortFilesDeps): Promise<PortFiles> {
    checkNames(names)
    const contents = await readAll(names, deps.files)
    return new PortFiles(names, deps, { contents, material: parseMaterial(names, contents) })
  }

  /** The same object as long as no file changed. Never rejects. */
  async reload(): Promise<PortMaterial> {
    const reloadNumber = ++this.#reloadCount
    try {
      const contents = await readAll(this.#names, this.#deps.files)
      if (reloadNumber < this.#lastAppliedReload) return this.material
      this.#lastAppliedReload = reloadNumber
      if (contents.every((content, index) => this.#contents[index]?.equals(content)))
        return this.material
      this.material = parseMaterial(this.#names, contents)
      this.#contents = contents
      this.#lastError = ''
      this.#deps.log.info('took new certificate files', { 'cert-file': this.#names.certFile })
    } catch (error) {
      const { message } = error as Error
      if (message !== this.#lastError) {
        this.#deps.log.warn('cannot take new certificate files yet', { error: message })
      }
      this.#lastError = message
    }
    return this.material
  }
}

const allPaths = (names: PortFileNames): (string | undefined)[] => [
  names.certFile,
  names.keyFile,
  names.trustedCaFile,
  names.clientCertFile,
  names.clientKeyFile,
]

/** @throws ConfigError with etcd's texts */
function checkNames({ certFile, keyFile, clientCertFile, clientKeyFile }: PortFileNames): void {
  if (certFile === undefined || keyFile === undefined) {
    const pathsText = `[key: ${keyFile ?? ''}, cert: ${certFile ?? ''}]`
    throw new ConfigError(`KeyFile and CertFile must both be present${pathsText}`)
  }
  if ((clientCertFile === undefined) !== (clientKeyFile === undefined)) {
    const pathsText = `key: ${clientKeyFile ?? ''}, cert: ${clientCertFile ?? ''}]`
    const message = 'ClientKeyFile and ClientCertFile must both be present or both absent'
    throw new ConfigError(`${message}: ${pathsText}`)
  }
}

/** In the order of `listed`; empty for a file that was not named. */
function readAll(names: PortFileNames, files: Files): Promise<Buffer[]> {
  return Promise.all(
    allPaths(names).map((file) =>
      file === undefined ? Buffer.alloc(0) : readConfiguredFile(files, file),
    ),
  )
}

export async function readConfiguredFile(files: Files, file: string): Promise<Buffer> {
  try {
    return await files.readFile(file)
  } catch (error) {
    throw new ConfigError((error as Error).message, { cause: error })
  }
}

function parseMaterial(names: PortFileNames, contents: readonly Buffer[]): PortMaterial {
  const [cert = '', key = '', ca = '', clientCert = '', clientKey = ''] = contents.map(normalizePem)
  const { certFile = '', keyFile = '', trustedCaFile, clientCertFile, clientKeyFile = '' } = names
  checkPair({ cert, key }, { certFile, keyFile })
  if (trustedCaFile !== undefined) firstCertificate(ca, trustedCaFile)
  if (clientCertFile === undefined) return { cert, key, ca: ca || undefined, client: undefined }
  const client = { cert: clientCert, key: clientKey }
  checkPair(client, { certFile: clientCertFile, keyFile: clientKeyFile })
  return { cert, key, ca: ca || undefined, client }
}

/** For a port whose certificate is not from a file. @throws ConfigError */
export async function readTrustedCa(file: string, files: Files): Promise<string> {
  const ca = normalizePem(await readConfiguredFile(files, file))
  firstCertificate(ca, file)
  return ca
}

function checkPair(
  { cert, key }: CertKeyPair,
  { certFile, keyFile }: { certFile: string; keyFile: string },
): void {
  const certificate = firstCertificate(cert, certFile)
  let keyMatches: boolean
  try {
    keyMatches = certificate.checkPrivateKey(createPrivateKey(key))
  } catch (error) {
    throw new ConfigError(`${keyFile}: not a private key in PEM form`, { cause: error })
  }
  if (!keyMatches) throw new ConfigError(`${keyFile} is not the private key of ${certFile}`)
}

/** The first of the file's certificates, all of which have to be well-formed. */
function firstCertificate(pem: string, file: string): X509Certificate {
  const message = `${file}: not a certificate in PEM form`
  let first: X509Certificate | undefined
  try {
    first = parseCertificates(pem)[0]
  } catch (error) {
    throw new ConfigError(message, { cause: error })
  }
  if (first === undefined) throw new ConfigError(message)
  return first
}
