// Tests as a table what a resumable watch does after a compaction or a restore.
import { expect, test } from 'vitest'
import {
  decideAfterLoss,
  type WatchAtLoss,
} from '../../../../src/cli/commands/watch/loss-decision.js'
import type { Loss } from '../../../../src/connection/watch/live/follow-range.js'
import { parseCheckpoint } from '../../../../src/connection/watch/live/watch-checkpoint.js'
import { WatchResponse } from '../../../../src/protocol/etcd/gen/rpc.js'

const response = WatchResponse.fromPartial({ canceled: true })
const compaction: Loss = { kind: 'lost', cause: 'compaction', error: new Error('lost'), response }
const restore: Loss = { ...compaction, cause: 'restore' }

const laterRun: WatchAtLoss = {
  initial: false,
  beganAtCheckpoint: true,
  checkpoint: parseCheckpoint('9'),
  only: undefined,
  keyCount: { count: 1, revision: 9n },
}
const initial = true
const listing = { checkpoint: parseCheckpoint('9/4/a2V5') }

test.each<[string, Partial<WatchAtLoss>, string, string]>([
  // The columns are the watch, and its action after a compaction and after a restore.
  ['a first run', { beganAtCheckpoint: false }, 'cancel', 'cancel'],
  ['a later run', {}, 'fail', 'fail'],
  ['a run with --initial', { initial }, 'listChanged 9 counted', 'fail'],
  ['a run with --initial and no count', { initial, keyCount: undefined }, 'fail', 'fail'],
  ['a run with --only put', { only: 'put' }, 'fail', 'fail'],
  ['a run with --initial --only put', { initial, only: 'put' }, 'listChanged 9', 'listAll'],
  ['a listing with --initial', { ...listing, initial }, 'listChanged 4 counted', 'fail'],
  ['a listing', listing, 'listChanged 4 counted', 'fail'],
])('the actions of %s', (_name, fields, ...expected) => {
  const actions = [compaction, restore]
    .map((loss) => decideAfterLoss(loss, { ...laterRun, ...fields }))
    .map((it) =>
      'since' in it ? `${it.action} ${it.since}${it.requiredKeys ? ' counted' : ''}` : it.action,
    )
  expect(actions).toEqual(expected)
})
