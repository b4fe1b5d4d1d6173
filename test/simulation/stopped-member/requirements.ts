// This module decides whether a kind can run on this machine and with these programs.
import { readEtcdVersion } from '../../support/servers/etcd-version.js'
import type { Programs } from './drill.js'
import type { Kind } from './kind.js'

export interface DrillEnvironment {
  readonly programs: Programs
  /** The minor version of etcd, or undefined for the bundled server. */
  readonly minor: number | undefined
  readonly hasMountNamespace: boolean
}

export const minorVersionOf = (etcd: string): number => Number(readEtcdVersion(etcd)?.split('.')[1])

export function findSkipReason(
  { requires, problem }: Kind,
  { programs, minor, hasMountNamespace }: DrillEnvironment,
): string | undefined {
  if (problem !== undefined && minor === undefined) return 'the verdict on a fault is about etcd'
  if (problem === 'damagedSnapFile' && (minor ?? 0) >= 7) return 'etcd 3.7 reads no .snap file'
  if (requires === 'root' && process.getuid?.() !== 0) return 'it needs root'
  if (requires === 'mounts' && !hasMountNamespace) return 'it needs a mount namespace, and root'
  if (requires === 'v2' && (minor ?? 0) > 5) return 'this etcd has no v2 API'
  if (requires === 'v2' && !programs.upgrade) return 'it needs etcd 3.6 as --upgrade-to'
  if (requires === 'downgrade' && !programs.downgrade) return 'it needs --downgrade-to'
  return undefined
}
