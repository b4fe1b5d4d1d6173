// This module gives the model of `snapshot save --keep` a folder and a bucket that can lose power.
import { tmpdir } from 'node:os'
import type { UploadDeps } from '../../../src/cli/commands/snapshot/upload.js'
import { lockSuffix } from '../../../src/data/claim/claim.js'
import { withBuckets } from '../../../src/data/s3/location.js'
import { FakeFiles } from '../../support/disks/fake-files.js'
import { FakeBucket, noBucket } from '../../support/s3/fake-bucket.js'

type RandomInt = (limit: number) => number

export interface ModelStore extends Omit<UploadDeps, 'random'> {
  readonly location: string
  read(): Promise<Map<string, Buffer>>
  write(name: string, content: Buffer): Promise<void>
  remove(name: string): Promise<void>
  /** Kills the next run at one of its changes, if it makes that many. */
  scheduleKill(): Promise<void>
  reboot(): Promise<void>
}

const asCommandFiles = (disk: FakeFiles) => withBuckets(disk, () => noBucket('a bucket'))

export async function createFolderStore(random: RandomInt): Promise<ModelStore> {
  const disk = new FakeFiles({ random })
  await disk.makeDir('/backup')
  await disk.syncDir('/')
  const store: ModelStore = {
    location: '/backup',
    files: asCommandFiles(disk),
    openBucket: noBucket,
    async read() {
      const entryOf = async (it: string) => [it, await disk.readFile(`/backup/${it}`)] as const
      return new Map(await Promise.all((await disk.list('/backup')).map(entryOf)))
    },
    async write(name, content) {
      await store.remove(name)
      await using handle = await disk.open(`/backup/${name}`, 'create')
      await handle.write([content], 0)
      await handle.sync()
      await disk.syncDir('/backup')
    },
    async remove(name) {
      await disk.remove(`/backup/${name}`)
      await disk.syncDir('/backup')
    },
    async scheduleKill() {
      // The removals of the night before have reached the disk by now.
      await disk.syncDir('/backup')
      disk.powerFailsAfter(random(10))
    },
    async reboot() {
      disk.crash()
      // All runs share this process, so the lock of a killed one is made to name a dead process.
      for (const name of await disk.list('/backup')) {
        if (name.endsWith(lockSuffix)) await store.write(name, Buffer.from('2000000000 held\n'))
      }
    },
  }
  return store
}

export async function createBucketStore(random: RandomInt): Promise<ModelStore> {
  const disk = new FakeFiles({ random })
  await disk.makeDir(tmpdir())
  const bucket = new FakeBucket({ random })
  const { objects } = bucket
  return {
    location: 's3://fake/nightly/',
    files: asCommandFiles(disk),
    openBucket: async () => bucket.newClient(),
    read: async () =>
      new Map([...objects].map(([name, it]) => [name.slice('nightly/'.length), it])),
    write: async (name, content) => void objects.set(`nightly/${name}`, content),
    remove: async (name) => void objects.delete(`nightly/${name}`),
    scheduleKill: async () => bucket.powerFailsAfter(random(2)),
    reboot: async () => bucket.crash(),
  }
}
