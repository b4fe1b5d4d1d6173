// This module reads a database and its WAL once, and collects the `Evidence` that they hold.
import type { FileHandle, Files } from '../../platform/files/files.js'
import type { Random } from '../../platform/random.js'
import { splitVersion } from '../../protocol/etcd/version-numbers.js'
import { metaKey } from '../../storage/schema.js'
import { findCommits, findValue } from './database/commits.js'
import { compareLeaves } from './database/key-leaf.js'
import { LeafStore } from './database/leaf-store.js'
import { scanPages } from './database/page-scan.js'
import { splitDamagedLeaves } from './database/partial-leaves.js'
import type { Scratch } from './database/scratch.js'
import type { Evidence } from './evidence.js'
import { surveyLog } from './log/survey.js'
import { ApplyRules } from './replay/apply-rules.js'

/** The result allows no replay until the caller sets `endIndex` and `startsEmpty`. */
export async function gatherEvidence(
  { database, walDir }: { database: FileHandle; walDir: string | undefined },
  { files, random, scratch }: { files: Files; random: Random; scratch: Scratch },
): Promise<Evidence> {
  const scan = await scanPages(database)
  const commits = await findCommits(scan)
  const survey = await surveyLog(walDir, files)
  const store = new LeafStore(scan, scratch)
  const intactLeaves = scan.keyLeaves.filter((leaf) => leaf !== undefined)
  return {
    scan,
    store,
    commits,
    allLeaves: intactLeaves.concat(await splitDamagedLeaves(scan, store)).sort(compareLeaves),
    survey,
    rules: new ApplyRules({ isRecent: isRecent({ commits, survey }), isLenient: false }),
    endIndex: 0,
    startsEmpty: false,
    random,
  }
}

/** Returns whether the files name no version before 3.7. Every new cluster begins with 3.0. */
function isRecent({ commits, survey }: Pick<Evidence, 'commits' | 'survey'>): boolean {
  const stored = commits
    .slice(0, 1)
    .map((it) => `${findValue(it.metaItems, metaKey.storageVersion)}`)
  const logged = survey.events.flatMap((event) => (event.kind === 'version' ? [event.version] : []))
  const minors = [...stored, ...logged].map((it) => splitVersion(it).minor).filter((it) => it > 0)
  return minors.length > 0 && minors.every((minor) => minor >= 7)
}
