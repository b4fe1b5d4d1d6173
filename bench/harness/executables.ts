// This module prepares the single executables of some builds for a comparison. Two copies of one
// file can differ by a fifth of a short command's time, depending on their layout in the page
// cache. Each build is therefore copied several times, in turns, and its fastest copy is used.
import { copyFileSync, existsSync, mkdtempSync, rmSync } from 'node:fs'
import path from 'node:path'
import { median } from './comparison.js'
import type { OtherBuild } from './last-release.js'
import { timeCommandsMs } from './launcher.js'
import type { Program } from './processes.js'

const copyCount = 5

/** Returns a program for each build, or undefined if its executable was not built. */
export async function copyExecutables(
  builds: readonly OtherBuild[],
  dir: string,
): Promise<(Program | undefined)[]> {
  const copies: { build: OtherBuild; file: string }[] = []
  for (let round = 0; round < copyCount; round++) {
    for (const build of builds) {
      const built = path.join(build.folder, 'dist/bin/tsctl')
      if (!existsSync(built)) continue
      const file = path.join(mkdtempSync(path.join(dir, 'copy-')), 'tsctl')
      copyFileSync(built, file)
      copies.push({ build, file })
    }
  }
  if (copies.length === 0) return []
  const commands = copies.map(({ file }) => [file, 'version'])
  const samples = await timeCommandsMs(commands, { env: { PATH: process.env.PATH }, dir })
  const fastestFirst = copies
    .map((copy, index) => ({ ...copy, ms: median(samples[index] ?? []) }))
    .sort((a, b) => a.ms - b.ms)
  return builds.map((build) => {
    const [fastest, ...others] = fastestFirst.filter((copy) => copy.build === build)
    for (const { file } of others) rmSync(file)
    return fastest && { name: `executable ${build.name}`.trim(), argv: [fastest.file] }
  })
}
