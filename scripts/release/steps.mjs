// This module has the steps of a release, in the order in which the workflow runs them.
import fs from 'node:fs'
import path from 'node:path'
import { root } from '../../packaging/options.mjs'
import { ensureBuilt, ensureInstalled } from '../../packaging/prepare.mjs'
import { canSign, needsSignature } from '../../packaging/signing.mjs'
import {
  allTargets,
  aotTarget,
  hostTarget,
  parseTargets,
  platformOf,
} from '../../packaging/targets.mjs'
import { buildArchives, buildExecutables, describeArchive, testArchive } from './archives.mjs'
import { verifyChecksums, writeChecksums } from './checksums.mjs'
import { buildExecutablePackage, testExecutablePackage } from './executable-package.mjs'
import { publishOnGitHub } from './github.mjs'
import { buildImage, imageArchitectures, imageFile, publishImage } from './image.mjs'
import { releaseNotes } from './notes.mjs'
import { publishPackage } from './npm-registry.mjs'
import { buildPackage, testPackage } from './package.mjs'
import { runSuite } from './suite.mjs'
/** @import { Release } from './release.mjs' */

/** @type {Record<string, (release: Release, argument?: string) => void>} */
export const steps = {
  build,
  test,
  image: buildImage,
  suite: runSuite,
  publish,
  'dry-run': dryRun,
  pack,
}

/** @type {(release: Release, targetList?: string) => void} */
function build(release, targetList = 'all') {
  const targets = parseTargets(targetList)
  const notes = releaseNotes(fs.readFileSync(path.join(root, 'CHANGELOG.md'), 'utf8'), release)
  if (targets.some(needsSignature) && !canSign()) {
    throw new Error('the executables for macOS need codesign; see docs/internals/releasing.md')
  }
  if (release.repository === undefined) {
    console.error('the package names no repository, because this is not a GitHub workflow')
  }
  fs.rmSync(release.assets, { recursive: true, force: true })
  fs.mkdirSync(release.assets, { recursive: true })
  fs.writeFileSync(release.notes, notes)
  buildPackage(release)
  buildExecutables(targets)
  buildArchives(release, targets)
  if (targets.includes(aotTarget))
    buildExecutablePackage(release, release.executablePackage.tarball)
  writeChecksums(release.assets)
}

/** @type {(release: Release, subject?: string) => void} */
function test(release, subject = hostTarget()) {
  verifyChecksums(release.assets)
  if (subject === 'package') testPackage(release)
  else if (subject === 'executable-package') testExecutablePackage(release)
  else testArchive(release, subject)
}

const publishers = {
  package: (release) => publishPackage(release, release),
  image: publishImage,
  github: publishOnGitHub,
  'executable-package': (release) => publishPackage(release, release.executablePackage),
}

/** @type {(release: Release, part?: string) => void} */
function publish(release, part = '') {
  if (!Object.hasOwn(publishers, part)) {
    throw new Error(`specify what to publish: ${Object.keys(publishers).join(', ')}`)
  }
  if (!release.isTagged || release.repository === undefined) {
    throw new Error(`only the workflow for the tag ${release.tag} can publish`)
  }
  const missing = [
    release.tarball,
    release.executablePackage.tarball,
    release.notes,
    ...allTargets.map((target) => describeArchive(release, target).file),
    ...imageArchitectures.map((architecture) => imageFile(release, architecture)),
  ].find((file) => !fs.existsSync(file))
  if (missing !== undefined) throw new Error(`the release is incomplete: ${missing} is missing`)
  verifyChecksums(release.assets)
  publishers[part](release)
}

/** @type {(release: Release, targetList?: string) => void} */
function dryRun(release, targetList = 'all') {
  build(release, targetList)
  const testable = parseTargets(targetList).filter((target) => platformOf(target) === hostTarget())
  const subjects = ['package', ...testable]
  if (testable.includes(aotTarget)) subjects.push('executable-package')
  for (const subject of subjects) test(release, subject)
  console.log(`The files are in ${release.folder}. Tested: ${subjects.join(', ')}.`)
  console.log('The image was not built, and nothing was published.')
}

/**
 * Builds only the package with the executable, into the checkout as `npm pack` does.
 * @param {Release} release
 */
function pack(release) {
  ensureInstalled()
  ensureBuilt()
  buildExecutables([aotTarget])
  const name = path.basename(release.executablePackage.tarball)
  buildExecutablePackage(release, path.join(root, name))
  console.log(name)
}
