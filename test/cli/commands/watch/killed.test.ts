// watch --state as a process that is killed again and again while 10,000 keys are written: every
// change is handled, in order, and at most the last answer before a kill twice.

import { spawn } from 'node:child_process'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'
import { expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { startEmbedded } from '../../../support/embedded.js'
import { programWords } from '../../../support/program.js'

const kills = 20
const writes = 10_000
const [program = '', ...first] = programWords()

test('a watch that is killed again and again handles every change, in order', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const etcd = new Etcd(server.endpoint)
  const dir = await mkdtemp(path.join(tmpdir(), 'killed-'))
  const state = path.join(dir, 'state')
  try {
    // As an earlier run leaves it: the new server is at revision 1.
    await writeFile(state, '1\n')
    const env = { ...process.env, ETCDCTL_ENDPOINTS: server.endpoint }
    const words = ['watch', 'k/', '--prefix', '--state', state, '-w', 'json']
    /** Revisions of each run, an answer each. */
    const runs: number[][][] = []
    let written = 0
    const write = async (upTo: number): Promise<void> => {
      while (written < upTo) {
        const some = Array.from({ length: 50 }, () => `k/${written++}`)
        await Promise.all(some.map((key) => etcd.put(key, value)))
      }
    }
    for (let run = 0; run <= kills; run++) {
      const child = spawn(program, [...first, ...words], {
        env,
        stdio: ['ignore', 'pipe', 'inherit'],
      })
      const writing = write(Math.ceil((writes * (run + 1)) / (kills + 1)))
      // Half of the runs die while nobody reads: what they could not print was not handled.
      if (run % 2 === 1 && run < kills) {
        await writing
        child.kill('SIGKILL')
      }
      let text = ''
      for await (const piece of child.stdout) {
        text += piece
        // The last run sees all; the others die in the middle of their work.
        const isWhole = text.includes(lastMark) && text.endsWith('\n')
        if (run < kills || isWhole) child.kill('SIGKILL')
      }
      await writing
      if (run === kills - 1) await etcd.put('k/last', 'last')
      runs.push(answersOf(text))
    }
    expectAllInOrder(runs)
  } finally {
    await etcd.close()
    await rm(dir, { recursive: true })
  }
})

/** More of them than a pipe holds are written for each run. */
const value = 'x'.repeat(300)

/** The key k/last in base64. */
const lastMark = Buffer.from('k/last').toString('base64')

/** An answer that was cut off by the kill was not handled. */
const answersOf = (text: string): number[][] =>
  text
    .slice(0, text.lastIndexOf('\n') + 1)
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => JSON.parse(line).Events.map((event: Event) => event.kv.mod_revision))

interface Event {
  kv: { mod_revision: number }
}

function expectAllInOrder(runs: readonly (readonly (readonly number[])[])[]): void {
  let next = 2
  let before: readonly number[] = []
  for (const run of runs) {
    const revisions = run.flat()
    const [start = next] = revisions
    expect(revisions).toEqual(revisions.map((_, at) => start + at))
    // Nothing is missing between two runs; what comes twice is of the last answer.
    expect(start).toBeLessThanOrEqual(next)
    expect(start).toBeGreaterThanOrEqual(Math.min(next, before[0] ?? next))
    next = Math.max(next, (revisions.at(-1) ?? next - 1) + 1)
    before = run.at(-1) ?? before
  }
  expect(next).toBe(2 + writes + 1)
}
