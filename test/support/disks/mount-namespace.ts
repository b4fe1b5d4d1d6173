// This module gives a script a mount namespace of its own, so that it leaves no mount behind,
// however it ends.
import { spawnSync } from 'node:child_process'

/** Runs the script again in a new namespace, and exits. Returns whether this process is in one. */
export function enterMountNamespace(): boolean {
  if (process.env.IN_MOUNT_NAMESPACE !== undefined) return true
  if (spawnSync('unshare', ['--mount', 'true']).status !== 0) return false
  const args = ['--mount', process.execPath, ...process.execArgv, ...process.argv.slice(1)]
  const env = { ...process.env, IN_MOUNT_NAMESPACE: '1' }
  return process.exit(spawnSync('unshare', args, { env, stdio: 'inherit' }).status ?? 1)
}
