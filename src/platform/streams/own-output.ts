// This module provides standard output without `process.stdout`, which takes longer to load than a
// short command takes to write its output. tsctl's standalone executable runs on Bun and is built
// with a replacement for this module.
import { isatty } from 'node:tty'
import { DescriptorOutput, type OutputStream } from './descriptor-output.js'

export const isTerminal = (descriptor: number): boolean => isatty(descriptor)

/** Returns a stream that writes directly to standard output, bypassing `process.stdout`. */
export const createStdoutStream = (): OutputStream => new DescriptorOutput(1, { isTTY: isatty(1) })
