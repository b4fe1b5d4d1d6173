// This script runs one step of a release. It imports no packages, so that the job that holds the
// credentials installs only npm. docs/internals/releasing.md describes the whole procedure.
import '../../test/support/s3/aws-isolation.mjs'
import path from 'node:path'
import { parseArgs } from 'node:util'
import { manifest, root } from '../../packaging/options.mjs'
import { describeRelease } from './release.mjs'
import { steps } from './steps.mjs'

const usage = `usage: npm run release -- STEP [--folder FOLDER]

  dry-run [TARGETS]     builds the files, and tests those that run on this machine
  build [TARGETS]       builds the tarballs, the archives, the checksums and the notes
  test PACKAGE|TARGET   installs one of these files, and runs commands with it
  image                 builds, tests and saves the image for this architecture
  suite archive|image   runs all tests of the program on its executable for linux-x64
  publish PART          publishes a PACKAGE, image or github, only in the workflow for a tag
  pack                  builds only the tarball of executable-package, into the checkout

PACKAGE is package, which runs on Node, or executable-package, which needs the target linux-x64.
TARGETS is a comma-separated list, and all by default. FOLDER is release/ by default.`

try {
  const options = { folder: { type: 'string', default: path.join(root, 'release') } }
  const { values, positionals } = parseArgs({ options, allowPositionals: true })
  const [step, argument] = positionals
  if (!Object.hasOwn(steps, step) || positionals.length > 2) throw new Error(usage)
  const folder = path.resolve(values.folder)
  steps[step](describeRelease(manifest, { env: process.env, folder }), argument)
} catch (error) {
  console.error(`Error: ${error.message}`)
  process.exitCode = 1
}
