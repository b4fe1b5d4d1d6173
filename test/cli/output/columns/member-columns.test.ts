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
