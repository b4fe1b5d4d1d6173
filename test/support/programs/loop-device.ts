// This module gives a test a block device of its own, which is backed by a temporary file.
import { execFileSync, spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import path from 'node:path'
import type { TestContext } from 'vitest'
import { temporaryDir } from '../disks/temporary-dir.js'

const sizeBytes = 1024 * 1024

/** Returns the path of a new loop device, or skips the test if none can be attached. */
export function attachLoopDevice({ skip, onTestFinished }: TestContext): string {
  const { dir, removeDir } = temporaryDir('loop-device-')
  onTestFinished(removeDir)
  const file = path.join(dir, 'disk')
  writeFileSync(file, Buffer.alloc(sizeBytes))
  const { status, stdout } = spawnSync('losetup', ['--find', '--show', file], { encoding: 'utf8' })
  skip(status !== 0, 'this user cannot attach a loop device')
  const device = stdout.trim()
  onTestFinished(() => void execFileSync('losetup', ['--detach', device]))
  return device
}
