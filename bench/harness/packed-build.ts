// This module provides a build as most users get it: the tarball of `npm pack`, on another major
// version of Node than the one that built it. OTHER_NODE=FILE names that Node.
import { execFileSync } from 'node:child_process'
import { existsSync, mkdirSync } from 'node:fs'
import path from 'node:path'
import type { OtherBuild } from './last-release.js'
import type { Program } from './processes.js'

/** `.ci/install-programs` installs the newest LTS release here. */
const ltsNode = '/usr/local/node-lts/bin/node'

function findOtherNode(): { file: string; major: number } | undefined {
  const file = process.env.OTHER_NODE ?? ltsNode
  if (!existsSync(file)) return undefined
  const version = execFileSync(file, ['-p', 'process.versions.node'], { encoding: 'utf8' })
  const major = Number.parseInt(version, 10)
  return major === Number.parseInt(process.versions.node, 10) ? undefined : { file, major }
}

/** Unpacks the build's tarball below `dir`, once. Returns undefined if there is no other Node. */
export function unpackPackage({ name, folder }: OtherBuild, dir: string): Program | undefined {
  const node = findOtherNode()
  if (node === undefined) return undefined
  const cwd = path.join(dir, `package-${name}`)
  if (!existsSync(cwd)) {
    mkdirSync(cwd)
    const tarball = execFileSync('npm', ['pack', '--silent', folder], { cwd, encoding: 'utf8' })
    execFileSync('tar', ['-xzf', tarball.trim()], { cwd })
  }
  return {
    name: `Node ${node.major} package ${name}`.trim(),
    argv: [node.file, path.join(cwd, 'package/bin/tsctl.js')],
  }
}

/** Returns the variables that keep tsctl's cache and Node's own compile cache below `dir`. */
export const cacheEnv = (dir: string): NodeJS.ProcessEnv => ({
  TMPDIR: dir,
  NODE_COMPILE_CACHE: undefined,
})
