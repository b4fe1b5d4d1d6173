// This program runs `true` a number of times, one after the other, and does nothing else. It is the
// baseline of watch-exec.ts, on Node and compiled with bun.
import { spawn } from 'node:child_process'

let remainingCount = Number(process.argv[2])

function runNext() {
  if (remainingCount-- === 0) return
  spawn('true', { stdio: ['ignore', 'inherit', 'inherit'] }).on('close', runNext)
}

runNext()
