// This module is the Bun version of `ownOutput`, which the single executable uses for standard
// output. Bun's `process.stdout` is slow to load and leaves pipes in non-blocking mode; node:fs and
// node:tty are slow to load too.
import fs from 'node:fs'
import { DescriptorOutput, type OutputStream } from './descriptor-output.js'

/** Returns a stream that writes directly to standard output, bypassing `process.stdout`. */
export const ownOutput = (): OutputStream =>
  new DescriptorOutput(1, { isTTY: !isStdoutFile() && isTerminal(1), writeSmall: writeToStdout })

interface NativeFile {
  /** The file size, or Infinity if this is not a regular file. */
  readonly size: number
  /** Resolves to whether this is a pipe or a regular file. The check runs on another thread. */
  exists(): Promise<boolean>
}

declare const process: {
  binding(name: 'tty_wrap'): { isTTY(descriptor: number): boolean }
}

declare const Bun: {
  readonly stdout: NativeFile
  /** If a small write fails with EAGAIN, Bun later retries it from the beginning. */
  write(file: NativeFile, data: Uint8Array): Promise<number>
}

/** Returns whether standard output is a regular file. */
const isStdoutFile = (): boolean => Bun.stdout.size !== Number.POSITIVE_INFINITY

/**
 * Writes with Bun.write, avoiding node:fs, where that is safe: a pipe accepts all or none of a
 * small write, and a file never returns EAGAIN. A socket might accept only a part, which the retry
 * would then duplicate. An empty write would truncate a file.
 */
async function writeToStdout(data: Uint8Array): Promise<number> {
  const { stdout, write } = Bun
  const isSafe = data.length > 0 && (isStdoutFile() || (await stdout.exists()))
  return isSafe ? write(stdout, data) : fs.writeSync(1, data)
}

/** Makes the same check as node:tty's `isatty`, without loading the terminal stream classes. */
export const isTerminal = (descriptor: number): boolean =>
  process.binding('tty_wrap').isTTY(descriptor)
