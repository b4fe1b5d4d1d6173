// This module exposes the traffic between members under etcd's Prometheus metric names. A peer has
// no samples until the transport has created its counters.

import { hexId } from '../../protocol/etcd/ids.js'
import type { PeerMetrics, PeerTraffic, SnapshotMetrics } from '../peer/traffic.js'
import type { Histogram, MetricsRegistry, Sample } from './registry.js'

export function registerPeerMetrics(
  metrics: MetricsRegistry,
  traffic: PeerTraffic,
  localId: bigint,
): void {
  const perPeer = (label: 'To' | 'From', getValue: (peer: PeerMetrics) => number) =>
    function* (): Generator<Sample> {
      for (const [id, peer] of traffic.all()) yield [{ [label]: hexId(id) }, getValue(peer)]
    }
  const perLink = (getValue: (peer: PeerMetrics) => number) =>
    function* (): Generator<Sample> {
      const Local = hexId(localId)
      for (const [id, peer] of traffic.all()) yield [{ Local, Remote: hexId(id) }, getValue(peer)]
    }
  metrics.register({
    etcd_network_peer_sent_bytes_total: perPeer('To', (peer) => peer.sentBytes),
    etcd_network_peer_sent_failures_total: perPeer('To', (peer) => peer.sentFailures),
    etcd_network_peer_received_bytes_total: perPeer('From', (peer) => peer.receivedBytes),
    etcd_network_peer_received_failures_total: perPeer('From', (peer) => peer.receivedFailures),
    etcd_network_disconnected_peers_total: perLink((peer) => peer.disconnections),
    etcd_network_active_peers: perLink((peer) => Number(peer.isActive)),
    etcd_network_peer_round_trip_time_seconds: function* () {
      for (const [id, peer] of traffic.all()) yield [{ To: hexId(id) }, peer.roundTripSeconds]
    },
  })
  registerSnapshots(metrics, traffic, { direction: 'send', label: 'To' })
  registerSnapshots(metrics, traffic, { direction: 'receive', label: 'From' })
}

function registerSnapshots(
  metrics: MetricsRegistry,
  traffic: PeerTraffic,
  { direction, label }: { direction: 'send' | 'receive'; label: 'To' | 'From' },
): void {
  /** A peer has snapshot samples only after its first snapshot transfer has started. */
  const perPeer = <T extends number | Histogram>(
    getValue: (snapshotMetrics: SnapshotMetrics) => T,
  ) =>
    function* (): Generator<readonly [Record<string, string>, T]> {
      for (const [id, { snapshotsSent, snapshotsReceived }] of traffic.all()) {
        const snapshotMetrics = direction === 'send' ? snapshotsSent : snapshotsReceived
        if (snapshotMetrics.inflight + snapshotMetrics.successes + snapshotMetrics.failures > 0) {
          yield [{ [label]: hexId(id) }, getValue(snapshotMetrics)]
        }
      }
    }
  const namePrefix = `etcd_network_snapshot_${direction}` as const
  metrics.register({
    [`${namePrefix}_success`]: perPeer(({ successes }) => successes),
    [`${namePrefix}_failures`]: perPeer(({ failures }) => failures),
    [`${namePrefix}_inflights_total`]: perPeer(({ inflight }) => inflight),
    [`${namePrefix}_total_duration_seconds`]: perPeer(({ seconds }) => seconds),
  })
}
