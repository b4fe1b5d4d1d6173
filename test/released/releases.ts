// This module loads the recordings of released versions. Each version has a directory in
// fixtures/released/.
import { readdirSync, readFileSync } from 'node:fs'
import path from 'node:path'

const folder = path.join(import.meta.dirname, '../../fixtures/released')

export interface Release {
  /** The commit that was released. */
  readonly name: string
  readonly folder: string
  readonly answers: RecordedOutputs
}

/**
 * The output of a released version, by command line. In a command line, DIR/ is a placeholder for
 * the directory of the release.
 */
export interface RecordedOutputs {
  /** The output of commands run against the data directory of the killed member. */
  readonly killed: Readonly<Record<string, string>>
  /** The output of commands run on the snapshot, for which FILE is the placeholder. */
  readonly snapshot: Readonly<Record<string, string>>
  /** The output of commands for exports and contexts. The first release had neither. */
  readonly files?: Readonly<Record<string, string>>
  /** The output of watches that resumed from their `--state` file on the stopped member. */
  readonly watches?: Readonly<Record<string, string>>
}

const readJson = (...names: string[]) => JSON.parse(readFileSync(path.join(...names), 'utf8'))

export const releases: readonly Release[] = readdirSync(folder, { withFileTypes: true })
  .filter((entry) => entry.isDirectory())
  .map(({ name }) => ({
    name,
    folder: path.join(folder, name),
    answers: readJson(folder, name, 'answers.json'),
  }))
