// This module has the combinations of client and server on which the tutorial is followed.

import { type CommandResult, etcdctl, type Tool, tsctl } from '../support/cli/tools.js'
import { startEmbedded } from '../support/servers/embedded.js'
import { startRealEtcd } from '../support/servers/real-etcd.js'

export const peerUrl = 'http://localhost:2380'
export const clientUrl = 'http://localhost:2379'

export interface RunningServer extends AsyncDisposable {
  readonly endpoint: string
}

export const bundled = (): Promise<RunningServer> =>
  startEmbedded({ config: { advertiseClientUrls: [clientUrl] } })

/** The default peer URL gives the member the ID that the tutorial shows. */
export const realEtcd = (): Promise<RunningServer> =>
  startRealEtcd({
    flags: [
      `--initial-advertise-peer-urls=${peerUrl}`,
      `--initial-cluster=default=${peerUrl}`,
      `--advertise-client-urls=${clientUrl}`,
    ],
  })

export const combinations: readonly [string, Tool, () => Promise<RunningServer>][] = [
  ['tsctl with the bundled server', tsctl, bundled],
  ['tsctl with a real etcd', tsctl, realEtcd],
  ['etcdctl with the bundled server', etcdctl, bundled],
]

export const ok = (stdout: string): CommandResult => ({ code: 0, stdout, lastError: '' })
