// Builds dist/ from src/ with esbuild. It is plain JavaScript, so that it runs with Node alone.
//
//   cli/fast-path.cjs   runs the simplest commands without the full CLI
//   cli/main.cjs        the full CLI, split into a chunk at every `import()`
//   cli/cache-VERSION/  V8's code caches for those files, valid for the Node that ran the build
//   page.cjs            the web UI, for running the CLI from its source
//   index.js, ...       the entry points that programs import
//
// When npm packs this folder, prepare.mjs adds types/ and LICENSES.txt.
//
// The CLI is CommonJS because Node 20 has a code cache only for scripts, and because its loader of
// ES modules takes a tenth of the time of a short command.
import fs from 'node:fs'
import path from 'node:path'
import { build, transform } from 'esbuild'
import { writeCodeCaches } from './code-cache.mjs'
import { commonChunk } from './common-chunk.mjs'
import { buildEntryPoints, peerDependenciesExternal } from './entry-points.mjs'
import { lazyImportCheck } from './lazy-import-check.mjs'
import { common, commonJs, lazyBuiltins, root, withoutUnusedModules } from './options.mjs'
import { embeddedPage } from './page.mjs'

const dist = path.join(root, 'dist')

/** The build writes here first, so that a running tsctl never sees half of a build. */
const staging = path.join(dist, `.next-${process.pid}`)

/** Bundled CommonJS packages load built-in modules with require(), which ES modules lack. */
const requireInModule =
  "import { createRequire } from 'node:module';const require = createRequire(import.meta.url);"

/** Provides `import.meta.url` in a CommonJS bundle. */
const importMetaUrl = {
  define: { 'import.meta.url': 'moduleUrl' },
  banner: { js: "const moduleUrl = require('url').pathToFileURL(__filename).href;" },
}

const cliOptions = {
  plugins: [
    lazyBuiltins(['child_process', 'crypto', 'fs/promises', 'https?', 'os', 'tls']),
    withoutUnusedModules,
    peerDependenciesExternal,
    embeddedPage,
  ],
  outdir: path.join(staging, 'cli'),
  outExtension: { '.js': '.cjs' },
}

/**
 * esbuild exports through getters, which are too slow for code that runs once for each key. No
 * chunk reassigns an export, so a plain copy is equivalent.
 */
const plainExports = 'module.exports = { __esModule: true, ...module.exports };'

/** esbuild splits only ES modules, so the chunks are converted to CommonJS afterwards. */
async function bundleCli() {
  const { outputFiles } = await build({
    ...common,
    ...cliOptions,
    format: 'esm',
    splitting: true,
    plugins: [commonChunk, lazyImportCheck, ...cliOptions.plugins],
    entryPoints: { main: './src/cli/main.ts' },
    write: false,
  })
  fs.mkdirSync(cliOptions.outdir, { recursive: true })
  const { target, minifyWhitespace, supported } = commonJs
  const options = { format: 'cjs', target, minifyWhitespace, supported, footer: plainExports }
  async function convert({ path: file, text }) {
    // esbuild evaluates a module lazily if it is the target of require(), and assigns its exports
    // then.
    if (text.includes('__esm(')) throw new Error(`${file} assigns its exports after it is loaded`)
    fs.writeFileSync(file, (await transform(text, options)).code)
  }
  await Promise.all(outputFiles.map(convert))
}

function bundle() {
  return Promise.all([
    bundleCli(),
    build({
      ...commonJs,
      ...cliOptions,
      entryPoints: { 'fast-path': 'src/cli/fast-path/start.ts' },
    }),
    build({
      ...commonJs,
      entryPoints: ['src/cli/ui/web/assets.ts'],
      outfile: path.join(staging, 'page.cjs'),
      plugins: [embeddedPage],
    }),
    buildEntryPoints({
      outdir: staging,
      esm: { ...common, format: 'esm', banner: { js: requireInModule } },
      cjs: { ...commonJs, ...importMetaUrl },
    }),
  ])
}

/** Moves the staged files into dist/. The chunks and their caches are replaced together. */
function publish() {
  const cli = path.join(dist, 'cli')
  const names = fs.readdirSync(staging)
  if (fs.existsSync(cli)) fs.renameSync(cli, path.join(staging, 'previous-cli'))
  for (const name of names) fs.renameSync(path.join(staging, name), path.join(dist, name))
}

try {
  await bundle()
  await writeCodeCaches(cliOptions.outdir)
  publish()
} finally {
  fs.rmSync(staging, { recursive: true, force: true })
}
fs.chmodSync(path.join(root, 'bin', 'tsctl.js'), 0o755)
// The commands that ran for the code caches may have left a connection attempt behind.
process.exit(0)
