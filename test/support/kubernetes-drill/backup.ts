// This module runs the guide's continuous backup, and waits for it and for compactions.
import assert from 'node:assert/strict'
import { parse } from 'yaml'
import { eventually } from '../servers/cluster.js'
import type { ControlPlane } from './control-plane.js'
import { codeBlocks } from './manual.js'

export const backupSection = 'Run a continuous backup'

/** Runs the command of the manual's Deployment as its Pod would, with the volumes' host paths. */
export async function startBackupAgent(node: ControlPlane): Promise<void> {
  const [manifest = ''] = codeBlocks(backupSection, 'yaml')
  const { containers, volumes, nodeSelector } = parse(manifest).spec.template.spec
  const [{ command, env, volumeMounts }] = containers
  assert(command.includes('--keep-for'), 'the backup is never pruned')
  assert('kubernetes.io/hostname' in nodeSelector, 'the backup is not pinned to a node')
  const onHost = (text: string): string => {
    for (const { name, mountPath } of volumeMounts) {
      const { hostPath } = volumes.find((volume: { name: string }) => volume.name === name)
      if (text.startsWith(`${mountPath}/`))
        return node.relocate(text.replace(mountPath, hostPath.path))
    }
    return node.relocate(text)
  }
  const variables = env.map(({ name, value }: { name: string; value: string }) => [
    name,
    onHost(value),
  ])
  node.startProcess('backup', command.map(onHost), Object.fromEntries(variables))
  await waitForBackup(node)
}

export async function currentRevision(node: ControlPlane): Promise<number> {
  return JSON.parse((await node.shell('tsctl get x -w json')).stdout).header.revision
}

/** Waits until the backup has everything that the cluster has now. */
export async function waitForBackup(node: ControlPlane): Promise<void> {
  const source = node.relocate(`/var/backups/etcd/prod@${await currentRevision(node)}`)
  await eventually('the backup', () => node.shell(`tsctl get x --from ${source}`))
}

/** Waits until the API server has compacted all changes so far, so only the backup has them. */
export async function waitForCompaction(node: ControlPlane): Promise<void> {
  await waitForBackup(node)
  const isCompacted = `tsctl get x --rev ${await currentRevision(node)} 2>&1 | grep compacted`
  await eventually('a compaction', () => node.shell(`set +o pipefail; ${isCompacted}`))
}

/** Returns a time after all changes so far, and resolves when that time has passed. */
export async function markMoment(): Promise<string> {
  // The manual's moments have whole seconds, and the backup samples the revision once a second.
  const moment = new Date(Date.now() + 3000).toISOString().replace(/\.\d+Z/, 'Z')
  await eventually(
    'the moment to pass',
    async () => Date.now() > Date.parse(moment) + 3000 || undefined,
  )
  return moment
}
