// This module runs a command line of tsctl as a simulated process. Unlike `main`, it does not
// explain a failure, because that would probe the endpoints on the real network.
import { Readable, Writable } from 'node:stream'
import { decideLine } from '../../../../src/cli/command-line/decide-line.js'
import { registry } from '../../../../src/cli/commands/registry.js'
import { loadSettings } from '../../../../src/cli/runtime/command-run/run-settings.js'
import { createCommandRun } from '../../../../src/cli/runtime/command-run.js'
import type { Io } from '../../../../src/cli/runtime/streams/io.js'
import { createOutputWriter } from '../../../../src/cli/runtime/streams/output-writer.js'
import { systemFiles } from '../../../../src/platform/files/files.js'

type ProcessParts = Pick<Io, 'clock' | 'random' | 'onInterrupt'> &
  Required<Pick<Io, 'connect'>> &
  Partial<Pick<Io, 'files'>>

/** Runs without a terminal and without contexts. Throws the error of a command that fails. */
export async function runCommandLine(
  argv: readonly string[],
  { print, files = systemFiles, ...parts }: ProcessParts & { print(text: string): void },
): Promise<void> {
  const sink = new Writable({
    write(chunk, _encoding, done) {
      print(`${chunk}`)
      done()
    },
  })
  const streams = { stdin: Readable.from([]), stdout: sink, stderr: sink }
  const io: Io = { ...parts, ...streams, env: {}, files, stayAwake: () => () => {} }
  const output = {
    writer: createOutputWriter(sink),
    writeStderr: print,
    writeStyledStderr() {},
    notify: ({ text }) => print(text),
    isDebug: false,
  }
  const decision = await decideLine(
    argv,
    { name: 'tsctl', registry },
    {
      host: io,
      loadSettings: (parsed) => loadSettings({ parsed, env: {}, program: 'tsctl' }, output),
      notify: output.notify,
    },
  )
  if (decision.kind !== 'run') throw new TypeError(`not a command: ${argv.join(' ')}`)
  const deps = { output, printsData: false, advise: async () => {} }
  const { context, printer } = createCommandRun(decision.invocation, io, deps)
  await decision.prepared.run(context)
  await printer.finish()
}
