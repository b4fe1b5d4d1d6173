// own-output-bun.ts: own-output.ts for the single executable. Its process.stdout takes long to load
// and spoils pipes; node:fs and node:tty take long, too.
import fs from 'node:fs'
import { DescriptorOutput, type OutputStream } from './descriptor-output.js'

export const ownOutput = (): OutputStream =>
  new DescriptorOutput(1, { isTTY: !isStdoutFile() && isTerminal(1), writeSmall: writeToStdout })

interface NativeFile {
  /** Infinite for what is no regular file. */
  readonly size: number
  /** Whether it is a pipe or a regular file. To find out takes a thread. */
  exists(): Promise<boolean>
}

declare const process: {
  binding(name: 'tty_wrap'): { isTTY(descriptor: number): boolean }
}

declare const Bun: {
  readonly stdout: NativeFile
  /** Of a small piece that is refused with EAGAIN it writes all of it again later. */
  write(file: NativeFile, data: Uint8Array): Promise<number>
}

/** Whether standard output goes into a file. */
const isStdoutFile = (): boolean => Bun.stdout.size !== Number.POSITIVE_INFINITY

/**
 * Without node:fs where that is safe: a pipe takes all of a small piece or nothing, and a file
 * never refuses. A socket might take a part and refuse the rest, which would then come twice. To
 * write nothing would empty the file.
 */
async function writeToStdout(data: Uint8Array): Promise<number> {
  const { stdout, write } = Bun
  const isSafe = data.length > 0 && (isStdoutFile() || (await stdout.exists()))
  return isSafe ? write(stdout, data) : fs.writeSync(1, data)
}

/** node:tty asks the same and loads the streams of terminals for it. */
export const isTerminal = (descriptor: number): boolean =>
  process.binding('tty_wrap').isTTY(descriptor)
