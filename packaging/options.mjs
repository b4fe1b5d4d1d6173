// This module locates the checkout, and has the options that the bundles share.
import { spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'

/** The smoke test imports this on Node 20.5, which has no `import.meta.dirname`. */
export const root = path.join(fileURLToPath(import.meta.url), '../..')

export const manifest = JSON.parse(fs.readFileSync(path.join(root, 'package.json'), 'utf8'))

/** Returns the commit and its date, or '' without git or outside of tsctl's own repository. */
function describeCommit() {
  if (!fs.existsSync(path.join(root, '.git'))) return ''
  const args = [
    'log',
    '-1',
    '--no-show-signature',
    '--abbrev=8',
    '--date=short',
    '--format=%h (%cd)',
  ]
  return spawnSync('git', args, { cwd: root, encoding: 'utf8' }).stdout?.trim() ?? ''
}

/** The names that every bundle replaces with a value. */
export const buildConstants = {
  BUILT_VERSION: JSON.stringify(manifest.version),
  BUILT_COMMIT: JSON.stringify(describeCommit()),
}

/**
 * Whitespace and comments are removed, because Node parses a whole bundle at every start.
 * Identifiers stay, because people read them in stack traces.
 */
export const common = {
  absWorkingDir: root,
  bundle: true,
  define: buildConstants,
  platform: 'node',
  target: 'node20',
  // Only the ES modules of the AWS SDK let esbuild leave out unused operations.
  mainFields: ['module', 'main'],
  minifySyntax: true,
  minifyWhitespace: true,
  legalComments: 'none',
  logLevel: 'warning',
}

/** In these bundles, a module that is only loaded by `import()` is evaluated at that `import()`. */
export const commonJs = { ...common, format: 'cjs', supported: { 'dynamic-import': false } }
