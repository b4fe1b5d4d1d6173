// This module replaces standard-streams.ts in the single executable. Opening one of Bun's
// `process.stdin`, `process.stdout` and `process.stderr` takes a third of a short command's time.
import { DescriptorOutput, type OutputStream } from './descriptor-output.js'
import { createStdoutStream, isTerminal } from './own-output.js'

declare const Bun: { readonly stdin: { stream(): ReadableStream<Uint8Array> } }

export const exitWaitsForWrites = false

/** It must not read a regular file, because Bun would ignore the file position. */
export async function* readStdinPipe(): AsyncGenerator<Uint8Array> {
  // A reader is faster than the stream's async iterator.
  const reader = Bun.stdin.stream().getReader()
  for (let next = await reader.read(); !next.done; next = await reader.read()) yield next.value
  reader.releaseLock() // A later prompt can then read, and sees the end of the input.
}

let stdout: OutputStream | undefined

export function openStdout(): OutputStream {
  stdout ??= createStdoutStream()
  return stdout
}

let stderr: OutputStream | undefined

/** Only Bun's own stream reports the size of a terminal, and that it changes. */
export function openStderr(): OutputStream {
  stderr ??= isTerminal(2)
    ? process.stderr.on('error', () => undefined)
    : new DescriptorOutput(2, { isTTY: false, immediateBytesMax: Number.POSITIVE_INFINITY })
  return stderr
}

/** Bun never opens standard error for itself. */
export const interceptRuntimeStderr = (_getStderr: () => OutputStream): void => undefined
