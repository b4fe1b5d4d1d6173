// This module finds TLS settings that have no effect, because they do not apply to a URL without
// TLS.
import type { Log } from '../../platform/log.js'
import { ConfigError, parseListenAddress, type ServerConfig } from '../config.js'

interface PortSecurity {
  port: 'client' | 'peer'
  urls: readonly string[]
  hasCertificate: boolean
  /** The flags that are set and that make the port require a certificate. */
  requiringFlags: readonly string[]
}

function listPorts(config: ServerConfig): PortSecurity[] {
  return [
    {
      port: 'client',
      urls: [...config.listenClientUrls, ...config.listenClientHttpUrls],
      hasCertificate: config.certFile !== undefined,
      requiringFlags: [
        ...(config.clientCertAuth ? ['--client-cert-auth'] : []),
        ...(config.trustedCaFile === undefined ? [] : ['--trusted-ca-file']),
      ],
    },
    {
      port: 'peer',
      urls: config.listenPeerUrls,
      hasCertificate: config.peerCertFile !== undefined,
      requiringFlags: [
        ...(config.peerClientCertAuth ? ['--peer-client-cert-auth'] : []),
        ...(config.peerTrustedCaFile === undefined ? [] : ['--peer-trusted-ca-file']),
      ],
    },
  ]
}

const isPlain = (url: string): boolean => !parseListenAddress(url).isTls

/**
 * Refuses a port that should require certificates, but has no TLS URL. A plain URL beside a TLS URL
 * counts as deliberate.
 * @throws ConfigError
 */
export function refusePlainPorts(config: ServerConfig): void {
  for (const { port, urls, hasCertificate, requiringFlags } of listPorts(config)) {
    if (requiringFlags.length === 0 || urls.length === 0 || !urls.every(isPlain)) continue
    const prefix = port === 'peer' ? '--peer-' : '--'
    const advertiseFlag =
      port === 'peer' ? '--initial-advertise-peer-urls' : '--advertise-client-urls'
    const files = hasCertificate
      ? ''
      : `, with ${prefix}cert-file, ${prefix}key-file and ${prefix}trusted-ca-file`
    throw new ConfigError(
      `no ${port} URL uses TLS, so the server would accept every ${port} without a certificate; ` +
        `use https:// in --listen-${port}-urls and ${advertiseFlag}${files}, ` +
        `or remove ${requiringFlags.join(' and ')}`,
    )
  }
}

/** Logs etcd's warnings for each URL without TLS. */
export function warnAboutPlainUrls(config: ServerConfig, log: Log): void {
  for (const { port, urls, hasCertificate, requiringFlags } of listPorts(config)) {
    const [scheme, authFlag] =
      port === 'peer' ? ['HTTP', '--peer-client-cert-auth'] : ['http or unix', '--client-cert-auth']
    for (const url of urls.filter(isPlain)) {
      const warn = (text: string): void =>
        log.warn(`scheme is ${scheme} while ${text}`, { [`${port}-url`]: url })
      if (hasCertificate) warn('key and cert files are present; ignoring key and cert files')
      // A CA implies `authFlag`, so it gets the same warning.
      if (requiringFlags.length > 0)
        warn(`${authFlag} is enabled; ignoring client cert auth for this URL`)
    }
  }
}
