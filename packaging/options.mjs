// The root of the checkout, and the esbuild options for the entry points that programs import.
import path from 'node:path'

export const root = path.join(import.meta.dirname, '..')

/**
 * Whitespace and comments are removed, because Node parses a whole bundle at every start.
 * Identifiers stay, because people read them in stack traces.
 */
export const common = {
  absWorkingDir: root,
  bundle: true,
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
