// This module runs a command line of tsctl as a simulated process. Unlike `main`, it does not
// explain a failure, because that would probe the endpoints on the real network.
import { Readable, Writable } from 'node:stream'
import { parseCommandLine } from '../../../../src/cli/command-line/arguments/parse.js'
import { resolveCommand } from '../../../../src/cli/command-line/resolve-command.js'
import { registry } from '../../../../src/cli/commands/registry.js'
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
  const { node, remainingArgs, flags, declaredFlags } = await resolveCommand(
    argv,
    registry,
    'tsctl',
  )
  if (node?.kind !== 'command') throw new TypeError(`not a command: ${argv.join(' ')}`)
  const parsed = parseCommandLine(remainingArgs, flags)
  const ownFlags = Object.fromEntries(
    declaredFlags.map(({ key, defaultValue }) => [key, parsed.values[key] ?? defaultValue]),
  )
  const line = { ...parsed, argv, env: {}, program: 'tsctl' } as const
  const { run } = node.prepare(ownFlags, parsed.positionals, line)
  const { context, printer } = createCommandRun(parsed, io, {
    output: {
      writer: createOutputWriter(sink),
      writeStderr: print,
      writeStyledStderr() {},
      notify: ({ text }) => print(text),
      isDebug: false,
    },
    getCurrentContext: () => undefined,
    isTsctlOnly: true,
    flags: { ...parsed, ...node },
    loadRows: () => node.loadRows(ownFlags),
  })
  await run(context)
  await printer.finish()
}
