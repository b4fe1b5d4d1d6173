// This module runs the external programs of a release, and gives them temporary folders.
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import { tmpdir } from 'node:os'
import path from 'node:path'
/** @import { SpawnSyncOptions } from 'node:child_process' */

/**
 * Runs a program, and returns its standard output. It throws if the program fails.
 * @type {(command: string, args: string[], options?: SpawnSyncOptions) => string}
 */
export function outputOf(command, args, options) {
  const stdio = ['pipe', 'pipe', 'inherit']
  const { error, status, signal, stdout } = spawnSync(command, args, { stdio, ...options })
  if (error !== undefined) throw new Error(`cannot start ${command}: ${error.code}`)
  if (status !== 0) throw new Error(`${command} ${args.join(' ')} ended with ${signal ?? status}`)
  return String(stdout ?? '')
}

/** @type {(command: string, args: string[], options?: SpawnSyncOptions) => void} */
export function run(command, args, options) {
  outputOf(command, args, { stdio: ['pipe', 'inherit', 'inherit'], ...options })
}

/** @param {(folder: string) => void} work */
export function inTemporaryFolder(work) {
  const folder = fs.mkdtempSync(path.join(tmpdir(), 'tsctl-release-'))
  try {
    work(folder)
  } finally {
    // Windows keeps an executable locked for a moment after it has ended.
    fs.rmSync(folder, { recursive: true, force: true, maxRetries: 10 })
  }
}
