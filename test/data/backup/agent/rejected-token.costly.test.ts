// Tests which rejections of its token the backup agent logs, on simulated time.
import { expect, test } from 'vitest'
import { Login, type LoginDeps } from '../../../../src/connection/auth/login.js'
import type { BackupConnection } from '../../../../src/data/backup/cluster/cluster-queries.js'
import { createFolder } from '../../../simulation/backup/storage.js'
import { status } from '../../../support/servers/fake-server.js'
import { simulateAgent } from '../simulated-agent.js'

const errors = {
  reset: () => new Error('connection reset'),
  rejection() {
    const error = status('unauthenticated', 'etcdserver: invalid auth token')
    // Reporting the rejection of an earlier token uses none of the dependencies.
    new Login({} as LoginDeps).reportFailure({ text: undefined }, error)
    return error
  },
}

/** Starts an agent, and returns a function that ends its current watch with an error. */
async function startAgent() {
  const simulation = simulateAgent(await createFolder())
  let failWatch = (_: Error): void => {}
  function alter(connection: BackupConnection): void {
    const { changeStream } = connection
    connection.changeStream = async (options) => {
      const stream = await changeStream(options)
      const failure = new Promise<never>((_, reject) => {
        failWatch = reject
      })
      async function* answers() {
        const source = stream.answers()[Symbol.asyncIterator]()
        for (;;) yield (await Promise.race([source.next(), failure])).value
      }
      return { ...stream, answers }
    }
  }
  simulation.start({ alter })
  await simulation.idle(5)
  return { ...simulation, failWatch: (error: Error) => failWatch(error) }
}

type Step = keyof typeof errors | 'idle minute' | 'write'

test.each<[Step[], string[]]>([
  [['rejection'], []],
  [['reset', 'rejection'], ['connection reset']],
  [['rejection', 'reset', 'rejection'], ['connection reset']],
  [['rejection', 'idle minute', 'rejection'], []],
  [['rejection', 'write', 'rejection'], []],
  [['rejection', 'rejection'], ['invalid auth token']],
])('after %j, the agent has logged the interruptions %j', async (steps, causes) => {
  const { cluster, idle, logLines, failWatch } = await startAgent()
  for (const step of steps) {
    if (step === 'write') cluster.put('key', { isLeased: false })
    else if (step !== 'idle minute') failWatch(errors[step]())
    await idle(step === 'idle minute' ? 60 : 5)
  }
  const linesWith = (text: string) => logLines.filter((line) => line.includes(text))
  expect(linesWith('backup interrupted')).toEqual(causes.map((it) => expect.stringContaining(it)))
  expect(linesWith('backup resumed')).toHaveLength(steps.filter((step) => step in errors).length)
})
