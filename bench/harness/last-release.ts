// This module provides the build of the last release, which is the baseline of the "held" budgets.
// It is built once from git into .cache/. OTHER_TSCTL=FOLDER names a built checkout to use instead.
import { execFileSync, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, renameSync, rmSync } from 'node:fs'
import path from 'node:path'
import { argvOfBuild, type Program } from './processes.js'

const lastRelease = '6727a91b'
const root = path.join(import.meta.dirname, '../..')

export interface OtherBuild {
  readonly name: string
  /** The checkout, with `dist/` and, if it was built, `dist/bin/tsctl`. */
  readonly folder: string
}

export const findLastRelease = (): OtherBuild | undefined => findRelease(lastRelease)

/** Returns undefined if the repository lacks the release, as a shallow clone does. */
export function findRelease(commit: string): OtherBuild | undefined {
  const { OTHER_TSCTL: other } = process.env
  if (other !== undefined) return { name: path.basename(other), folder: other }
  const folder = path.join(root, '.cache/releases', commit)
  if (!existsSync(folder)) {
    if (spawnSync('git', ['cat-file', '-e', commit], { cwd: root }).status !== 0) return undefined
    buildRelease({ name: commit, folder })
  }
  return { name: commit, folder }
}

/** Returns the single executable of a build, or undefined if it was not built. */
export function findExecutable({ name, folder }: OtherBuild): Program | undefined {
  const argv = argvOfBuild(folder, 'executable')
  return argv.every(existsSync) ? { name: `executable ${name}`.trim(), argv } : undefined
}

/** Builds under another name first, so that an interrupted build is not taken for a whole one. */
function buildRelease({ name, folder }: OtherBuild): void {
  console.error(`building the release ${name} (once) ...`)
  const staging = `${folder}.part`
  const archive = path.join(staging, 'source.tar')
  rmSync(staging, { recursive: true, force: true })
  mkdirSync(staging, { recursive: true })
  execFileSync('git', ['archive', `--output=${archive}`, name], { cwd: root })
  execFileSync('tar', ['-xf', archive], { cwd: staging })
  execFileSync('npm', ['ci'], { cwd: staging })
  execFileSync('npm', ['run', 'build:binary'], { cwd: staging })
  renameSync(staging, folder)
}
