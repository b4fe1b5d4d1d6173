// Tests the columns of `member list`.
import { expect, test } from 'vitest'
import { toRowObject } from '../../../../src/cli/output/columns/column.js'
import { memberColumns } from '../../../../src/cli/output/columns/member-columns.js'
import { Member } from '../../../../src/protocol/etcd/gen/rpc.js'

test('a member without a name is unstarted, and its ID keeps all 64 bits', () => {
  const member = Member.fromPartial({ ID: '18446744073709551615', peerURLs: ['http://a:2380'] })
  expect(toRowObject(memberColumns, member)).toEqual({
    id: 'ffffffffffffffff',
    status: 'unstarted',
    name: '',
    peerUrls: ['http://a:2380'],
    clientUrls: [],
    isLearner: false,
  })
})

const cellOf = (name: string, member: Partial<Member>) =>
  memberColumns.find((column) => column.name === name)?.value(Member.fromPartial(member))

test('`hosts` has each host of the URLs once', () => {
  const member = {
    peerURLs: ['https://a:2380'],
    clientURLs: ['https://a:2379', 'http://[::1]:2379'],
  }
  expect(cellOf('hosts', member)).toEqual(['a', '::1'])
})
