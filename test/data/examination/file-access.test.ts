// Tests which user etcd is taken to run as, and which files that user cannot use.
import { expect, test } from 'vitest'
import { assessAccess } from '../../../src/data/examination/file-access.js'

/** Parses UID:GID:MODE. */
function owned(file: string, text: string, needs: number) {
  const [uid = '', gid = '', mode = ''] = text.split(':')
  return { file, uid: Number(uid), gid: Number(gid), mode: Number.parseInt(mode, 8), needs }
}

test.each([
  ['one owner', '5:5:700', '5:5:600', 5, []],
  ['root, which needs no permission', '0:0:700', '0:0:400', 0, []],
  ['a restore with sudo', '5:5:700', '0:0:600', 5, ['db']],
  ['a mount point of root', '0:0:755', '5:5:600', 5, ['dir']],
  ['a volume with a shared group', '0:9:2770', '5:9:600', 5, []],
  ["a user in root's group", '0:0:770', '5:0:600', 5, []],
  ["another user's open directory", '6:6:777', '5:5:600', 5, []],
  ['a read-only file', '5:5:700', '5:5:466', 5, ['db']],
])('%s', (_, dir, db, uid, denied) => {
  const access = assessAccess([owned('dir', dir, 0o7), owned('db', db, 0o6)])
  expect([access.user.uid, access.denied.map(({ file }) => file)]).toEqual([uid, denied])
})

test('the owner of a parent directory is not taken to be the user of etcd', () => {
  const parent = { ...owned('home', '6:6:700', 0o1), role: 'parent' as const }
  expect(assessAccess([owned('db', '0:0:666', 0o6), parent]).user.uid).toBe(0)
  expect(assessAccess([owned('db', '5:5:666', 0o6), parent])).toMatchObject({
    user: { uid: 5 },
    denied: [parent],
  })
})
