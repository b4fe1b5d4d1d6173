// This module is loaded into tsctl before its own code. It stops the process just after it has
// created its first temporary file, so that a test can act at that moment on any machine.
//
//     HOLD=SIGTERM, HOLD=SIGKILL   the process receives that signal
//     HOLD=wait                    it sends a message to its parent, and waits for the response
//     FAKE_TERMINAL=1              its standard streams count as terminals
import fs from 'node:fs'
import tty from 'node:tty'

const { HOLD: action, FAKE_TERMINAL: fakesTerminal } = process.env

if (fakesTerminal) {
  tty.isatty = () => true
  for (const stream of [process.stdin, process.stdout, process.stderr]) stream.isTTY = true
}

function hold(resume) {
  if (action === 'wait') {
    process.once('message', resume)
    process.send('held')
  } else {
    process.kill(process.pid, action)
    // The event loop dispatches the signal between these two callbacks at the latest.
    setImmediate(() => setImmediate(resume))
  }
}

const { open } = fs
let isPending = action !== undefined
fs.open = (file, flags, ...rest) => {
  const isTemporary = /(\.part|\.tsctl-new|%new)(\/|$)/.test(file) && flags & fs.constants.O_EXCL
  if (!isPending || !isTemporary) return open(file, flags, ...rest)
  isPending = false
  const callback = rest.pop()
  open(file, flags, ...rest, (...result) => hold(() => callback(...result)))
}
