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
  hasOrigin: true,
}
const initial = true
const listing = { checkpoint: parseCheckpoint('9/4/a2V5') }

test.each<[string, Partial<WatchAtLoss>, string, string]>([
  // The columns are the watch, and its action after a compaction and after a restore.
  ['a first run', { beganAtCheckpoint: false }, 'cancel', 'cancel'],
  ['a later run', {}, 'fail', 'fail'],
  ['a later run without an origin', { hasOrigin: false }, 'fail', 'fail'],
  ['a run with --initial', { initial }, 'listChanged 9', 'listAll'],
  ['a listing with --initial', { ...listing, initial }, 'listChanged 4', 'listAll'],
  ['a listing', listing, 'listChanged 4', 'fail'],
  ['a listing without an origin', { ...listing, hasOrigin: false }, 'listChanged 4', 'listAll'],
])('the actions of %s', (_name, fields, ...expected) => {
  const actions = [compaction, restore]
    .map((loss) => decideAfterLoss(loss, { ...laterRun, ...fields }))
    .map((it) => ('since' in it ? `${it.action} ${it.since}` : it.action))
  expect(actions).toEqual(expected)
})

test.each<[string, Loss, Partial<WatchAtLoss>]>([
  ['changes after revision 9 were compacted; use --initial', compaction, {}],
  ['revision 9 was compacted, so the existing keys are listed again; keys', compaction, listing],
  ['the cluster was restored; keys that were deleted', restore, { initial }],
  ['restored or replaced: its ID is 1; use', { ...restore, evidence: 'its ID is 1' }, {}],
])('a decision says "%s"', (text, loss, fields) => {
  const decision = decideAfterLoss(loss, { ...laterRun, ...fields })
  expect(Object.values(decision)).toContainEqual(expect.stringContaining(text))
})
