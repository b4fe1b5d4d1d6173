// These mutations put bugs into the mirror, to show that its simulation detects them.
// `npm run sim -- mirror --mutations` builds and runs each.
import type { SourceMutation } from '../source-mutation.js'

export const mirrorMutations: readonly SourceMutation[] = [
  {
    name: 'a transaction does not compare the position',
    file: 'mirror/position-store.ts',
    original: 'compare: [compareWith(key, expected)],\n',
    replacement: 'compare: [],\n',
  },
  {
    name: 'a split revision stays in the state following',
    file: 'mirror/agent/batch-writer.ts',
    original: "{ state: 'copying', partial: true }",
    replacement: '{}',
  },
  {
    name: 'deletions that were compacted are not copied',
    file: 'mirror/agent/session.ts',
    original: '({ isEqual }) => !isEqual',
    replacement: '({ isEqual, value }) => !isEqual && value',
  },
  {
    name: 'a key that gains a lease stays in the copy',
    file: 'mirror/agent/source-feed.ts',
    original: 'if (!isMirroredKey(mirror, kv.key))',
    replacement:
      "if (!isMirroredKey(mirror, kv.key) || (kv.lease !== '0' && skipsLeasedKey(mirror)))",
  },
  {
    name: 'a later part of a backlog overtakes an earlier one',
    file: 'mirror/agent/source-feed.ts',
    original: 'this.#revision >= afterRevision',
    replacement: 'true',
  },
  {
    name: 'the Raft index of the source is not checked',
    file: 'mirror/source-checks.ts',
    original: '>= knownOffset',
    replacement: '>= -Infinity',
  },
  {
    name: 'a lagging member counts as a restored source',
    file: 'mirror/source-checks.ts',
    original: 'upToDateMembers.has(status.header?.member_id)',
    replacement: 'true',
  },
  {
    name: 'an empty source empties the copy',
    file: 'mirror/agent/verify-copy.ts',
    original: 'isSourceEmpty && !isEqual',
    replacement: 'false',
  },
  {
    name: 'old keys of a compacted source are not compared',
    file: 'mirror/agent/verify-copy.ts',
    original: 'original.modRevision > revision',
    replacement: 'true',
  },
  {
    name: 'foreign writes between two sessions are ignored',
    file: 'mirror/agent/verify-copy.ts',
    original: 'writtenAt > checkedRevision',
    replacement: 'false',
  },
  {
    name: 'foreign writes during a session are ignored',
    file: 'mirror/agent/destination-watch.ts',
    original: '!this.#ownRevisions.includes(revision)',
    replacement: 'false',
  },
  {
    name: 'the writer does not wait for the watch of the destination',
    file: 'mirror/agent/position-writer.ts',
    original: 'if (hasEvents)',
    replacement: 'if (false)',
  },
  {
    name: 'a prefix with only deletions counts as idle',
    file: 'mirror/comparison.ts',
    original: 'count !== (await countKeysAt(mirror, side, to))',
    replacement: 'false',
  },
  {
    name: 'the lag uses a sample that the copy does not cover',
    file: 'mirror/agent/source-monitor.ts',
    original: 'identity.seenRevision <= revision',
    replacement: 'true',
  },
  {
    name: 'a promotion ignores a difference',
    file: 'mirror/promote.ts',
    original: "'quotedKey' in result",
    replacement: 'false',
  },
  {
    name: 'operator: an earlier promotion counts as a success',
    file: 'mirror/promote.ts',
    original: "await checkClusters(mirror, 'promote', first)",
    replacement:
      "if (first.position.state === 'promoted') return { keyCount: 1, leasedCount: 0, revision: Infinity }",
  },
  {
    name: 'operator: a mirror without keys is promoted',
    file: 'mirror/promote.ts',
    original: 'result.keyCount === 0',
    replacement: 'false',
  },
  {
    name: 'operator: a dry run promotes',
    file: 'mirror/promote.ts',
    original: '!dryRun && stored',
    replacement: 'stored',
  },
  {
    name: 'operator: a promoted mirror passes --max-lag',
    file: 'mirror/state.ts',
    original: ' && facts.lagLimit === undefined',
    replacement: '',
  },
  {
    name: 'operator: a lagging mirror passes --max-lag',
    file: 'mirror/state.ts',
    original: 'Math.abs(lagMs) <= limitMs',
    replacement: 'true',
  },
  {
    name: 'operator: a reset overwrites without --yes',
    file: '../cli/commands/mirror/reset.ts',
    original: "'confirmAlways'",
    replacement: "'confirm'",
  },
]

export const mirrorSimulation = {
  entryPoint: 'test/simulation/mirror/simulation.ts',
  exportName: 'simulateMirror',
  mutations: mirrorMutations,
}
