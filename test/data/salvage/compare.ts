// This module compares a member of `createMember()` with its WAL, and fails if that writes a file.
import { compareWithLog } from '../../../src/data/salvage/compare-with-log.js'
import { type Files, systemFiles } from '../../../src/platform/files/files.js'
import { systemRandom as random } from '../../../src/platform/random.js'
import type { Member } from '../../support/storage/member-directory.js'

const files: Files = {
  ...systemFiles,
  open: (file, mode) =>
    mode === 'read' ? systemFiles.open(file, mode) : Promise.reject(new Error('a write')),
}

export async function compare({ db, dir }: Member, options: { scratchBytes?: number } = {}) {
  const paths = { file: db, walDir: `${dir}/member/wal` }
  const { records } = await compareWithLog(paths, { files, random, ...options })
  return records && { ...records, examples: records.examples.map(({ key }) => `${key}`) }
}

export const only = (revision: number) => [{ from: revision, to: revision }]
export const from = (revision: number, isCertain = true) => ({
  wrong: [],
  divergence: { revision, isCertain },
})
export const noDifference = { wrong: [], doubtful: [], divergence: undefined }
