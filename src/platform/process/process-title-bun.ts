// This module replaces process-title.ts in the single executable. That has the right name already,
// but Bun's `process.title` does not change the process list.
import fs from 'node:fs'

/** The index of arg_start in /proc/PID/stat, counted from the state field. arg_end follows it. */
const argStartField = 45

/** Overwrites the arguments in the memory from which Linux builds the process list. */
export function setProcessTitle(maskedLine: string | undefined): void {
  if (maskedLine === undefined || process.platform !== 'linux') return
  try {
    const fields = fs
      .readFileSync('/proc/self/stat', 'latin1')
      .replace(/^.*\) /s, '')
      .split(' ')
    const [start = 0, end = 0] = fields.slice(argStartField, argStartField + 2).map(Number)
    const memory = fs.openSync('/proc/self/mem', 'r+')
    const text = Buffer.alloc(end - start)
    text.write(maskedLine)
    fs.writeSync(memory, text, 0, text.length, start)
    fs.closeSync(memory)
  } catch {
    // A hardened kernel forbids the write. The arguments then stay visible, as those of etcdctl do.
  }
}
