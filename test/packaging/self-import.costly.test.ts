// These tests load the built library through the `exports` of package.json, which a script in the
// checkout can do by the package's own name. package.costly.test.ts tests the packed tarball.
import { execFile } from 'node:child_process'
import { promisify } from 'node:util'
import { checkout } from '../support/programs/program.js'
import { defineLibraryTests } from './library-tests.js'

defineLibraryTests(async (script) => {
  const { stdout } = await promisify(execFile)(process.execPath, ['-e', script], { cwd: checkout })
  return stdout
})
