// This module brings the build of this checkout up to date, so that no result describes older code.
import { statSync } from 'node:fs'
import path from 'node:path'
import { root } from '../../packaging/options.mjs'
import { ensureBuilt, runNode } from '../../packaging/prepare.mjs'

const modifiedMs = (file: string): number =>
  statSync(path.join(root, file), { throwIfNoEntry: false })?.mtimeMs ?? 0

/** Builds for Node and then the single executable, unless TSCTL_CHECKOUT names another build. */
export function ensureOwnBuild(): void {
  if (process.env.TSCTL_CHECKOUT !== undefined) return
  ensureBuilt()
  if (modifiedMs('dist/bin/tsctl') > modifiedMs('dist/index.js')) return
  console.error('building the executable ...')
  runNode('packaging/binary.mjs', [])
}
