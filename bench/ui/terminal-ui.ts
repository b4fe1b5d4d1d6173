// This benchmark measures `tsctl browse` with a million keys in one directory, in a pseudo-terminal
// created by util-linux's `script`. It reports the time until the first keys appear (compared with
// `ls`), the latency of a key press, and the bytes written for moving down one row.
import { type ChildProcessByStdio, spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Readable, Writable } from 'node:stream'
import type { BenchContext } from '../core-benchmarks.js'
import { formatSamples } from '../harness/comparison.js'
import { clientEnv, startProgram, tsctl } from '../harness/processes.js'
import { keyCount, startVisitsServer } from './visits.js'

const rounds = 5
const pressCount = 40

type TerminalProcess = ChildProcessByStdio<Writable, Readable, null>

export async function benchTerminalUi({ dir, print }: BenchContext): Promise<void> {
  await using server = await startVisitsServer(dir)
  const env = clientEnv(server.port)
  print(`${keyCount.toLocaleString('en')} keys in one directory, 120x40 terminal`)
  const [firstKeysMs, lsTimesMs, latenciesMs, sizes]: [number[], number[], number[], number[]] = [
    [],
    [],
    [],
    [],
  ]
  for (let round = 0; round < rounds; round++) {
    lsTimesMs.push(await timeFirstLsLine(env))
    const startMs = performance.now()
    const command = `stty cols 120 rows 40; exec ${tsctl.argv.join(' ')} browse /visits/`
    const terminal = spawn('script', ['-qec', command, '/dev/null'], {
      env: { ...env, SHELL: '/bin/sh' },
      stdio: ['pipe', 'pipe', 'ignore'],
    })
    await readUntil(terminal, '0000001')
    firstKeysMs.push(performance.now() - startMs)
    await readUntil(terminal, 'History')
    for (let press = 1; press <= pressCount; press++) {
      const pressedAtMs = performance.now()
      terminal.stdin.write('j')
      const name = `/visits/${String(press).padStart(7, '0')}`
      const { firstMs, size } = await readUntil(terminal, name)
      latenciesMs.push(firstMs - pressedAtMs)
      sizes.push(size)
    }
    terminal.stdin.write('q')
    await once(terminal, 'exit')
  }
  const lsText = formatSamples(lsTimesMs, 0, 'ms')
  print(
    `first keys on the screen: ${formatSamples(firstKeysMs, 0, 'ms')}; first name of ls: ${lsText}`,
  )
  print(
    `from a key press to its effect: ${formatSamples(latenciesMs, 1, 'ms')}; goal at most 50 ms`,
  )
  print(`sent for one step down, value and history included: ${formatSamples(sizes, 0, 'bytes')}`)
}

async function timeFirstLsLine(env: NodeJS.ProcessEnv): Promise<number> {
  const startMs = performance.now()
  const command = startProgram(tsctl, ['ls', '/visits/'], { env, stdout: 'pipe' })
  if (command.stdout !== null) await once(command.stdout, 'data')
  const elapsedMs = performance.now() - startMs
  command.kill()
  return elapsedMs
}

/**
 * Reads the terminal output until it contains `text`. Returns the arrival time of the first chunk
 * and the number of bytes read.
 */
async function readUntil(
  { stdout }: TerminalProcess,
  text: string,
): Promise<{ firstMs: number; size: number }> {
  let [output, firstMs] = ['', 0]
  while (!output.includes(text)) {
    const [chunk] = await once(stdout, 'data')
    if (output === '') firstMs = performance.now()
    output += chunk
  }
  return { firstMs, size: Buffer.byteLength(output) }
}
