// This module has the `doctor` checks for the expiry of certificates: those of the client ports,
// those of the peer ports, and the one that `doctor` itself presents.
import type { X509Certificate } from 'node:crypto'
import type { Observation } from '../../../connection/diagnosis/diagnosis.js'
import { dayMs } from '../../../platform/time/durations.js'
import type { Member } from '../../../protocol/etcd/gen/rpc.js'
import type { CommandContext } from '../../command.js'
import { readClientCertificates } from '../../runtime/cluster/caller.js'
import { type Finding, problemFinding } from './finding.js'
import { probePort } from './port-probe.js'

/** This leaves time to renew a certificate during working hours. */
const expiryWarningMs = 30 * dayMs

export const formatDate = (date: string | number): string =>
  new Date(date).toISOString().slice(0, 10)

/** Reports `symptom` if a certificate of the chain expires soon, or has expired. */
export function checkExpiry(
  chain: readonly X509Certificate[],
  { symptom, where = '', now }: { symptom: Observation['symptom']; where?: string; now: number },
): Finding[] {
  const expiryMs = Math.min(...chain.map(({ validTo }) => Date.parse(validTo)))
  if (!(expiryMs - now <= expiryWarningMs)) return []
  const expires = expiryMs < now ? 'expired' : 'expires soon,'
  return [problemFinding({ symptom, facts: { where, expires, date: formatDate(expiryMs) } }, where)]
}

export const checkClientCertificate = async (ctx: CommandContext): Promise<Finding[]> =>
  checkExpiry(await readClientCertificates(ctx), {
    symptom: 'ownExpiresSoon',
    now: ctx.clock.wall(),
  })

/**
 * With TLS 1.3, a peer port shows its certificate even to a client that it rejects. A port that
 * cannot be reached is no finding, because peer ports are often closed to clients.
 */
export async function checkPeerCertificates(
  ctx: CommandContext,
  members: readonly Member[],
  timeoutMs: number,
): Promise<Finding[]> {
  const urls = members.flatMap(({ peerURLs }) => peerURLs).filter((url) => /^https:/.test(url))
  const findings = [...new Set(urls)].map(async (where) => {
    const probe = await probePort(ctx, where, { timeoutMs })
    const chain = probe?.portInfo.chain ?? []
    return checkExpiry(chain, { symptom: 'peerExpiresSoon', where, now: ctx.clock.wall() })
  })
  return (await Promise.all(findings)).flat()
}
