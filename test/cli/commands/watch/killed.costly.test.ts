// Tests `watch --state` as a process that is killed repeatedly while keys are written. Every
// change must be handled in order, and only the last response before a kill may be handled twice.

import { spawn } from 'node:child_process'
import { writeFile } from 'node:fs/promises'
import path from 'node:path'
import { expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { testDir } from '../../../support/disks/test-dirs.js'
import { programArgv } from '../../../support/programs/program.js'
import { startEmbedded } from '../../../support/servers/embedded.js'

const killCount = 20
const writeCount = 500 * killCount
const [program = '', ...programArgs] = programArgv()

test('a watch that is killed repeatedly handles every change in order', async () => {
  await using server = await startEmbedded({ storage: 'memory' })
  const etcd = new Etcd(server.endpoint)
  const dir = testDir()
  const state = path.join(dir, 'state')
  try {
    // Write the state file as an earlier run would leave it. The new server is at revision 1.
    await writeFile(state, '1\n')
    const env = { ...process.env, ETCDCTL_ENDPOINTS: server.endpoint }
    const args = ['watch', 'k/', '--prefix', '--state', state, '-w', 'json']
    /** For each run, the revisions in each of its watch responses. */
    const runs: number[][][] = []
    let written = 0
    const write = async (upTo: number): Promise<void> => {
      while (written < upTo) {
        const batch = Array.from({ length: 50 }, () => `k/${written++}`)
        await Promise.all(batch.map((key) => etcd.put(key, value)))
      }
    }
    for (let run = 0; run <= killCount; run++) {
      const child = spawn(program, [...programArgs, ...args], {
        env,
        stdio: ['ignore', 'pipe', 'inherit'],
      })
      const writing = write(Math.ceil((writeCount * (run + 1)) / (killCount + 1))).then(() =>
        run === killCount ? etcd.put('k/last', 'last') : undefined,
      )
      // Half of the runs are killed while their output is not being read. A change that they could
      // not print does not count as handled.
      if (run % 2 === 1 && run < killCount) {
        await writing
        child.kill('SIGKILL')
      }
      let text = ''
      for await (const chunk of child.stdout) {
        text += chunk
        // The last run continues to the final key. The others are killed in the middle of their
        // work.
        const isComplete = text.includes(lastMark) && text.endsWith('\n')
        if (run < killCount || isComplete) child.kill('SIGKILL')
      }
      await writing
      runs.push(revisionsByResponse(text))
    }
    expectAllInOrder(runs)
  } finally {
    await etcd.close()
  }
})

/** The values written during each run exceed the capacity of a pipe. */
const value = 'x'.repeat(300)

/** The key k/last in base64. */
const lastMark = Buffer.from('k/last').toString('base64')

/**
 * Returns the revisions of each printed response. A response that was truncated by the kill does
 * not count as handled.
 */
const revisionsByResponse = (text: string): number[][] =>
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
    expect(revisions).toEqual(revisions.map((_, index) => start + index))
    // No revision is missing between two runs, and only revisions of the last response may repeat.
    expect(start).toBeLessThanOrEqual(next)
    expect(start).toBeGreaterThanOrEqual(Math.min(next, before[0] ?? next))
    next = Math.max(next, (revisions.at(-1) ?? next - 1) + 1)
    before = run.at(-1) ?? before
  }
  expect(next).toBe(2 + writeCount + 1)
}
