// Commands in a real terminal, one without a size or with stopped output (Ctrl-S), which util-linux
// makes. Needs the build: `npm test` makes it first.

import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { access, mkdtemp, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { afterAll, beforeAll, describe, expect, test } from 'vitest'
import { eventually } from '../../support/cluster.js'
import { type Embedded, startEmbedded } from '../../support/embedded.js'
import { programWords } from '../../support/program.js'
import { run } from './run.js'

const ctrlS = '\x13'

let server: Embedded
let dir: string
beforeAll(async () => {
  server = await startEmbedded({ storage: 'memory' })
  dir = await mkdtemp(path.join(tmpdir(), 'terminal-'))
})
afterAll(async () => {
  await server?.[Symbol.asyncDispose]()
  await rm(dir, { recursive: true })
})

/** Runs a line of shell in a terminal; $T is tsctl. */
function inTerminal(line: string) {
  const env = {
    PATH: process.env.PATH,
    T: programWords().join(' '),
    DIR: dir,
    SHELL: '/bin/sh',
    ETCDCTL_ENDPOINTS: server.endpoint,
  }
  const child = spawn('script', ['-qec', line, '/dev/null'], { env })
  let shown = ''
  child.stdout.on('data', (piece) => {
    shown += piece
  })
  const ended = once(child, 'close').then(([code]) => ({ code, shown }))
  return { child, ended, shown: () => shown }
}

describe.runIf(process.platform === 'linux')('in a terminal', () => {
  test.each(['cols 0 rows 0', 'cols 1 rows 1'])('with %s a backup is made', async (size) => {
    const file = `$DIR/${size.replaceAll(' ', '')}.db`
    const line = `stty ${size}; $T snapshot save ${file} && $T snapshot status ${file}`
    const { code, shown } = await inTerminal(line).ended
    expect(code).toBe(0)
    expect(shown).toMatch(/^Snapshot saved at .*\.db\r\nServer version .*\r\n\w+, 0, 0, .*\r\n$/)
  })

  test('whose output has stopped, a backup is made and a lock given back', async () => {
    const file = path.join(dir, 'stopped.db')
    const line = 'echo ready; read _; $T snapshot save $DIR/stopped.db & exec $T lock stopped'
    const { child, ended, shown } = inTerminal(line)
    await eventually('the shell runs', async () => shown().includes('ready') || undefined)
    child.stdin.write(`\n${ctrlS}`)
    await eventually('the backup is there', async () => (await access(file)) ?? true)
    const holders = () =>
      run(['get', 'stopped/', '--prefix', '--keys-only'], {
        connection: 'real',
        env: { ETCDCTL_ENDPOINTS: server.endpoint },
      }).then(({ stdout }) => stdout.length > 0)
    await eventually('the lock is held', async () => (await holders()) || undefined)
    expect(shown()).not.toContain('stopped/')
    // script passes the signal on.
    child.kill('SIGTERM')
    await eventually('the lock is given back', async () => !(await holders()) || undefined)
    await ended
  })
})
