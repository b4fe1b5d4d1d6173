// Tests receiving the database of a snapshot from the leader.
import { expect, test } from 'vitest'
import { Message, MessageType } from '../../../src/protocol/etcd/gen/raft.js'
import { createDatabaseReceiver } from '../../../src/server/recovery/received-snapshot.js'
import { FakeFiles } from '../../support/disks/fake-files.js'
import { seededRandom } from '../../support/values/seeded-random.js'

const snapshot = Message.fromPartial({
  type: MessageType.MsgSnap,
  snapshot: { data: Buffer.alloc(0), metadata: { index: 10, term: 2 } },
})

test('rejects a second transfer of a database while the first is still being written', async () => {
  const files = new FakeFiles({ random: seededRandom(1) })
  await files.makeDir('/snap')
  const receive = createDatabaseReceiver('/snap', files)
  async function* body(text: string): AsyncGenerator<Buffer> {
    yield Buffer.from(text)
  }
  async function* abortedBody(text: string): AsyncGenerator<Buffer> {
    yield Buffer.from(text)
    throw new Error('aborted')
  }
  let finishSync: () => void = () => {}
  const reachedSync = new Promise<void>((reached) => {
    files.onSync = () => {
      reached()
      return new Promise((resolve) => {
        finishSync = resolve
      })
    }
  })
  const first = receive(snapshot, body('whole'))
  await reachedSync
  await expect(receive(snapshot, abortedBody('ha'))).rejects.toThrow('is already being received')
  files.onSync = async () => {}
  finishSync()
  await first
  expect(await files.list('/snap')).toEqual(['000000000000000a.snap.db'])
  expect(String(await files.readFile('/snap/000000000000000a.snap.db'))).toBe('whole')
  // An aborted transfer does not block a later one.
  await expect(receive(snapshot, abortedBody('ha'))).rejects.toThrow('aborted')
  await receive(snapshot, body('again'))
  expect(String(await files.readFile('/snap/000000000000000a.snap.db'))).toBe('again')
})
