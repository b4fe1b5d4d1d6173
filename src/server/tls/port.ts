// This module builds the TLS configuration of the client and peer ports: the certificate that a
// port presents and the clients that it accepts. The certificate either comes from files, which may
// be replaced while the server runs, or is self-signed.
//
// A setting that restricts access is never silently ignored. If it cannot be enforced because
// clients do not have to present a CA-signed certificate, the server fails to start.

import { getCiphers } from 'node:tls'
import type { ServerTls, TlsProtocol } from '../../protocol/grpc/server/server.js'
import { ConfigError, type ServerConfig } from '../config.js'
import type { PeerTls } from '../peer/peer-url.js'
import type { Platform } from '../platform.js'
import { type Admission, type AdmissionRules, createAdmission } from './admission.js'
import { type PortFileNames, PortFiles, type PortMaterial, readTrustedCa } from './port-files.js'
import { loadOrCreateSelfSigned } from './self-signed.js'

interface PortSettings {
  port: 'client' | 'peer'
  names: PortFileNames
  rules: AdmissionRules
  /** Whether clients must present a certificate. */
  requiresClientCert: boolean
  /**
   * The URLs to generate a self-signed certificate for if no files are configured, or undefined if
   * auto TLS is off.
   */
  autoTlsUrls: readonly string[] | undefined
}

export interface PortTls {
  listen: ServerTls
  /**
   * Returns the current settings for outgoing connections: the certificate to present and how to
   * verify servers.
   */
  dial: () => PeerTls
  /** Stores a certificate that has just been generated in the data directory. */
  save?: (() => Promise<void>) | undefined
}

/**
 * Builds the TLS configuration of one port. Returns undefined if there is no certificate, in which
 * case only non-TLS URLs work.
 * @throws ConfigError
 */
async function loadPortTls(
  config: ServerConfig,
  platform: Platform,
  settings: PortSettings,
): Promise<PortTls | undefined> {
  const { port, names, rules, autoTlsUrls } = settings
  checkRules(settings)
  const protocol = tlsProtocol(config)
  const admission = await createAdmission(rules, platform.files)
  const toServerTls = ({ cert, key, ca }: PortMaterial): ServerTls => ({
    cert,
    key,
    protocol,
    // As in etcd, configuring a trusted CA makes client certificates mandatory.
    ...(ca === undefined ? {} : { ca, requireClientCert: true }),
    ...(admission && { refusal: admission.refusal }),
  })
  if (hasFiles(names)) {
    if (autoTlsUrls !== undefined)
      platform.log.warn('ignoring auto TLS because certificate files are configured')
    return tlsFromFiles(await PortFiles.open(names, platform), toServerTls, admission)
  }
  if (autoTlsUrls === undefined) return undefined
  const { save, ...pair } = await loadOrCreateSelfSigned(config, platform, {
    folder: port,
    urls: autoTlsUrls,
  })
  const { trustedCaFile } = names
  const ca = trustedCaFile && (await readTrustedCa(trustedCaFile, platform.files))
  const listen = toServerTls({ ...pair, ca, client: undefined })
  // Skip verification when dialing, because other members' self-signed certificates cannot be
  // verified.
  return { listen, save, dial: () => ({ ...pair, insecureSkipVerify: true }) }
}

function tlsFromFiles(
  files: PortFiles,
  toServerTls: (material: PortMaterial) => ServerTls,
  admission: Admission,
): PortTls {
  let currentMaterial = files.material
  let currentTls = toServerTls(currentMaterial)
  const latest = async () => {
    const material = await files.reload()
    if (material !== currentMaterial) {
      currentMaterial = material
      currentTls = toServerTls(material)
    }
    return currentTls
  }
  const dial = (): PeerTls => {
    // Dialing does not wait for the reload. This attempt uses the files loaded earlier, and the
    // next one sees the new ones.
    void files.reload()
    const { client, ca, ...pair } = files.material
    const problem = admission?.problem
    return { ...(client ?? pair), ...(ca && { ca }), ...(problem && { problem }) }
  }
  return { listen: { ...currentTls, latest }, dial }
}

const hasFiles = ({ certFile, keyFile }: PortFileNames): boolean =>
  certFile !== undefined || keyFile !== undefined

/**
 * Checks that the access restrictions are consistent and can be enforced.
 * @throws ConfigError with etcd's text where there is one
 */
function checkRules({ port, names, rules, requiresClientCert, autoTlsUrls }: PortSettings): void {
  const { commonNames, hostnames, crlFile } = rules
  const flagPrefix = port === 'peer' ? 'peer-' : ''
  const restrictingFlags = [
    ...(commonNames.length > 0 ? [`--${port}-cert-allowed-cn`] : []),
    ...(hostnames.length > 0 ? [`--${port}-cert-allowed-hostname`] : []),
    ...(crlFile === undefined ? [] : [`--${port}-crl-file`]),
  ]
  const isTls = hasFiles(names) || autoTlsUrls !== undefined
  const restrictingFlag =
    restrictingFlags[0] ??
    (requiresClientCert && isTls ? `--${flagPrefix}client-cert-auth` : undefined)
  if (restrictingFlag !== undefined && !isTls)
    throw new ConfigError(`${restrictingFlag} needs --${flagPrefix}cert-file`)
  if (restrictingFlag !== undefined && names.trustedCaFile === undefined) {
    throw new ConfigError(`${restrictingFlag} needs --${flagPrefix}trusted-ca-file`)
  }
  if (commonNames.length > 0 && hostnames.length > 0) {
    const details = `(cns=${JSON.stringify(commonNames)}, hostnames=${JSON.stringify(hostnames)})`
    throw new ConfigError(`AllowedCNs and AllowedHostnames are mutually exclusive ${details}`)
  }
}

/**
 * Builds the TLS configuration of the client port. Returns undefined if TLS is not configured.
 * @throws ConfigError
 */
export async function loadClientTls(
  config: ServerConfig,
  platform: Platform,
): Promise<PortTls | undefined> {
  const { certFile, keyFile, trustedCaFile, autoTls } = config
  return loadPortTls(config, platform, {
    port: 'client',
    names: { certFile, keyFile, trustedCaFile },
    rules: {
      commonNames: config.clientCertAllowedCn,
      hostnames: config.clientCertAllowedHostname,
      crlFile: config.clientCrlFile,
      isAddressChecked: false,
    },
    requiresClientCert: config.clientCertAuth,
    autoTlsUrls: autoTls ? [...config.listenClientUrls, ...config.listenClientHttpUrls] : undefined,
  })
}

/**
 * Builds the TLS configuration for listening to and dialing other members. Both use the same
 * certificate unless a separate client certificate is configured. Returns undefined if peer TLS is
 * not configured.
 * @throws ConfigError
 */
export async function loadPeerTls(
  config: ServerConfig,
  platform: Platform,
): Promise<PortTls | undefined> {
  const { peerCertAllowedCn: allowedCommonNames, peerAutoTls, peerTrustedCaFile } = config
  const { peerCertFile: certFile, peerKeyFile: keyFile } = config
  const isSelfSigned = peerAutoTls && certFile === undefined && keyFile === undefined
  if (isSelfSigned && peerTrustedCaFile !== undefined) {
    throw new ConfigError(
      '--peer-trusted-ca-file needs --peer-cert-file: ' +
        'certificates from --peer-auto-tls are not signed by a CA',
    )
  }
  return loadPortTls(config, platform, {
    port: 'peer',
    names: {
      certFile,
      keyFile,
      trustedCaFile: peerTrustedCaFile,
      clientCertFile: config.peerClientCertFile,
      clientKeyFile: config.peerClientKeyFile,
    },
    rules: {
      commonNames:
        typeof allowedCommonNames === 'string'
          ? splitCommaList(allowedCommonNames)
          : allowedCommonNames,
      hostnames: config.peerCertAllowedHostname,
      crlFile: config.peerCrlFile,
      isAddressChecked: !config.peerSkipClientSanVerification,
    },
    requiresClientCert: config.peerClientCertAuth,
    autoTlsUrls: peerAutoTls ? config.listenPeerUrls : undefined,
  })
}

const splitCommaList = (text: string): string[] =>
  text
    .split(',')
    .map((item) => item.trim())
    .filter((item) => item !== '')

type TlsSettings = Pick<ServerConfig, 'cipherSuites' | 'tlsMinVersion' | 'tlsMaxVersion'>

const versions = { 'TLS1.2': 'TLSv1.2', 'TLS1.3': 'TLSv1.3' } as const

/**
 * Converts etcd's flags for TLS versions and cipher suites to Node's options. As in Go, the TLS 1.3
 * suites are not configurable: all three are always enabled.
 * @throws ConfigError with etcd's texts
 */
function tlsProtocol(settings: TlsSettings): TlsProtocol {
  const { cipherSuites, tlsMinVersion: min, tlsMaxVersion: max } = settings
  if (max !== undefined && min > max) {
    throw new ConfigError(`min version (${min}) is greater than max version (${max})`)
  }
  if (min === 'TLS1.3' && cipherSuites.length > 0) {
    throw new ConfigError('cipher suites cannot be configured when only TLS1.3 is enabled')
  }
  return {
    minVersion: versions[min],
    ...(max === undefined ? {} : { maxVersion: versions[max] }),
    ...(cipherSuites.length === 0 ? {} : { ciphers: cipherList(cipherSuites) }),
  }
}

const tls13Suites = [
  'TLS_AES_128_GCM_SHA256',
  'TLS_AES_256_GCM_SHA384',
  'TLS_CHACHA20_POLY1305_SHA256',
]

function cipherList(suites: readonly string[]): string {
  const configuredSuites = suites.filter((suite) => !tls13Suites.includes(suite)).map(toOpenSslName)
  return [...tls13Suites, ...configuredSuites].join(':')
}

/**
 * Converts an IANA cipher suite name to the shorter OpenSSL name:
 *
 *     TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256    ECDHE-RSA-AES128-GCM-SHA256
 *     TLS_RSA_WITH_AES_256_CBC_SHA             AES256-SHA
 */
function toOpenSslName(suite: string): string {
  const [, keyExchange, cipher] = /^TLS_((?:ECDHE_)?(?:RSA|ECDSA))_WITH_(\w+)$/.exec(suite) ?? []
  const name = `${keyExchange === 'RSA' ? '' : `${keyExchange}-`}${cipher}`
    .replace('POLY1305_SHA256', 'POLY1305')
    .replace(/AES_(128|256)/, 'AES$1')
    .replace('_CBC', '')
    .replaceAll('_', '-')
  if (keyExchange === undefined || !getCiphers().includes(name.toLowerCase())) {
    throw new ConfigError(`unexpected TLS cipher suite "${suite}"`)
  }
  return name
}
