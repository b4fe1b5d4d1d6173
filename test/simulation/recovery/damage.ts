// This module damages a stopped member, and says which part of its data certainly survives.
import { readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import type { Member } from '../stopped-member/member.js'

export interface Damage {
  readonly name: string
  /** Whether the database still has every record that the member has stored. */
  readonly keepsDatabase: boolean
  readonly keepsWal: boolean
  apply(member: Member): void
}

const pageBytes = 4096

function empty(dir: string): void {
  for (const name of readdirSync(dir)) rmSync(`${dir}/${name}`, { recursive: true })
}

const walDirOf = ({ walDir, dataDir }: Member): string => walDir ?? `${dataDir}/member/wal`

export const damages = {
  metaPages: {
    name: 'lost meta pages',
    keepsDatabase: true,
    keepsWal: true,
    apply: ({ database }) =>
      writeFileSync(database, readFileSync(database).fill(0, 0, 2 * pageBytes)),
  },
  database: {
    name: 'lost database',
    keepsDatabase: false,
    keepsWal: true,
    apply: ({ database }) => rmSync(database),
  },
  wal: {
    name: 'lost WAL',
    keepsDatabase: true,
    keepsWal: false,
    apply: (member) => empty(walDirOf(member)),
  },
  disk: {
    name: 'lost disk',
    keepsDatabase: false,
    keepsWal: false,
    apply(member) {
      empty(walDirOf(member))
      empty(member.dataDir)
    },
  },
} satisfies Record<string, Damage>
