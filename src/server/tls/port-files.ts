// `PortFiles` holds the PEM files of one TLS port and rereads them before each handshake, because
// short-lived certificates are replaced while the server runs. Reloaded files are validated in the
// same way as at startup. The previous contents stay in use if a file is missing, or if the
// certificate and the key do not match because only one of them has been replaced so far.
import { createPrivateKey, type X509Certificate } from 'node:crypto'
import { createSecureContext } from 'node:tls'
import { errorMessage } from '../../platform/error-message.js'
import type { Files } from '../../platform/files/files.js'
import type { Log } from '../../platform/log.js'
import {
  explainKeyUsageError,
  normalizePem,
  parseCertificates,
} from '../../protocol/grpc/tls/pem.js'
import { ConfigError } from '../config.js'

/** The paths of a port's PEM files. A path is undefined if it is not configured. */
export interface PortFileNames {
  certFile: string | undefined
  keyFile: string | undefined
  trustedCaFile: string | undefined
  /** An optional separate certificate and key for outgoing connections. */
  clientCertFile?: string | undefined
  clientKeyFile?: string | undefined
}

/** A certificate and its private key, both in PEM format. */
export interface CertKeyPair {
  cert: string
  key: string
}

/**
 * The PEM contents of a port's files. `client` is the separate pair for outgoing connections, if
 * there is one.
 */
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
  #material: PortMaterial
  /**
   * The sequence number of the newest reload whose result was used. Concurrent reloads may finish
   * out of order.
   */
  #lastAppliedReload = 0
  #reloadCount = 0
  /** The last reload error, kept so that it is logged only once. */
  #lastError = ''

  private constructor(
    names: PortFileNames,
    deps: PortFilesDeps,
    { contents, material }: { contents: readonly Buffer[]; material: PortMaterial },
  ) {
    this.#names = names
    this.#deps = deps
    this.#contents = contents
    this.#material = material
  }

  /** The certificates and keys from the last successful load. */
  get material(): PortMaterial {
    return this.#material
  }

  /**
   * Loads and validates the files.
   * @throws ConfigError naming the file that cannot be used
   */
  static async open(names: PortFileNames, deps: PortFilesDeps): Promise<PortFiles> {
    checkNames(names)
    const contents = await readAll(names, deps.files)
    return new PortFiles(names, deps, { contents, material: parseMaterial(names, contents) })
  }

  /**
   * Rereads the files and returns the current material, which is the same object as long as no file
   * changes. It never rejects.
   */
  async reload(): Promise<PortMaterial> {
    const reloadNumber = ++this.#reloadCount
    try {
      const contents = await readAll(this.#names, this.#deps.files)
      if (reloadNumber < this.#lastAppliedReload) return this.#material
      this.#lastAppliedReload = reloadNumber
      if (contents.every((content, index) => this.#contents[index]?.equals(content)))
        return this.#material
      this.#material = parseMaterial(this.#names, contents)
      this.#contents = contents
      this.#lastError = ''
      this.#deps.log.info('reloaded the certificate files', { 'cert-file': this.#names.certFile })
    } catch (error) {
      const { message } = error as Error
      if (message !== this.#lastError) {
        this.#deps.log.warn('failed to reload the certificate files; keeping the previous ones', {
          error: message,
        })
      }
      this.#lastError = message
    }
    return this.#material
  }
}

const allPaths = (names: PortFileNames): (string | undefined)[] => [
  names.certFile,
  names.keyFile,
  names.trustedCaFile,
  names.clientCertFile,
  names.clientKeyFile,
]

/**
 * Checks that certificates and keys are configured in pairs.
 * @throws ConfigError with etcd's texts
 */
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

/**
 * Reads the files in the order of `allPaths`. A file that is not configured yields an empty buffer.
 */
function readAll(names: PortFileNames, files: Files): Promise<Buffer[]> {
  return Promise.all(
    allPaths(names).map((file) =>
      file === undefined ? Buffer.alloc(0) : readConfiguredFile(files, file),
    ),
  )
}

/**
 * Reads a file that the configuration names.
 * @throws ConfigError if it cannot be read
 */
export async function readConfiguredFile(files: Files, file: string): Promise<Buffer> {
  try {
    return await files.readFile(file)
  } catch (error) {
    throw new ConfigError(errorMessage(error), { cause: error })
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

/**
 * Reads and validates the CA file of a port that uses a self-signed certificate.
 * @throws ConfigError
 */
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
    throw new ConfigError(`${keyFile}: not a private key in PEM format`, { cause: error })
  }
  if (!keyMatches) throw new ConfigError(`${keyFile} is not the private key of ${certFile}`)
  try {
    createSecureContext({ cert, key })
  } catch (cause) {
    const reason = explainKeyUsageError(cause) ?? errorMessage(cause)
    throw new ConfigError(`${certFile} cannot be used: ${reason}`, { cause })
  }
}

/** Returns the first certificate in `pem`, and throws unless all of them are well-formed. */
function firstCertificate(pem: string, file: string): X509Certificate {
  const message = `${file}: not a certificate in PEM format`
  let first: X509Certificate | undefined
  try {
    first = parseCertificates(pem)[0]
  } catch (error) {
    throw new ConfigError(message, { cause: error })
  }
  if (first === undefined) throw new ConfigError(message)
  return first
}
