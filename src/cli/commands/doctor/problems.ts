// This module declares the values of the field `problem` that `doctor` has in addition to those of
// the diagnosis table. Scripts test these names, so they never change. The manual's tables are
// checked against these lists by test/docs/problem-tables.test.ts.

/** The problems that `doctor --from` finds in a data directory, a snapshot or a backup. */
export const fileProblems = [
  'missingDatabase',
  'damagedDatabase',
  'outdatedDatabase',
  'damagedBackup',
  'damagedLog',
  'shortLog',
  'emptyLog',
  'damagedSnapFile',
  'wrongValues',
  'differentValues',
  'fullDisk',
  'noInodes',
  'readOnlyDisk',
  'wrongOwner',
  'wrongMode',
  'proxyDirectory',
  'closedParent',
  'corrupt',
  'noSpace',
  'removedMember',
  'otherHistory',
  'notCompared',
  'noQuorum',
  'returningMembers',
  'forgottenPromotion',
  'membersUnknown',
  'markedRemoved',
  'recentMembers',
  'v2Keys',
  'v2Writes',
  'v2Reads',
  'oldRequests',
  'oldStoredVersion',
  'malformedObject',
  'checkFailed',
] as const

export type FileProblem = (typeof fileProblems)[number]
