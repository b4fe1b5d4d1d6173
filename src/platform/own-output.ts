// This module provides standard output without `process.stdout`, which takes longer to load than a
// short command takes to write its output. The build of the single executable replaces this module
// with a version for Bun.
import { isatty } from 'node:tty'
import { DescriptorOutput, type OutputStream } from './descriptor-output.js'

/** Returns a stream that writes directly to standard output, bypassing `process.stdout`. */
export const createStdoutStream = (): OutputStream => new DescriptorOutput(1, { isTTY: isatty(1) })
