// Builds dist/ from src/. It is plain JavaScript, so that it runs with Node alone.
//
//   cli/fast-path.cjs   runs the simplest commands without the full CLI
//   cli/main.cjs        the full CLI, split into a chunk at every `import()`
//   cli/cache-VERSION/  V8's code caches for those files, valid for the Node that ran the build
//   chunk-modules.json  the source files in each chunk, for the tests; it is not published
//   page.cjs            the web UI, for running the CLI from its source
//   index.js, ...       the entry points that programs import
//
// When npm packs this folder, prepare.mjs adds types/ and LICENSES.txt.
//
// The CLI is CommonJS because Node 20 has a code cache only for scripts, and because its loader of
// ES modules takes a tenth of the time of a short command.
import { isAscii } from 'node:buffer'
import fs from 'node:fs'
import path from 'node:path'
import { bundleCli, cliGroups, fastPathGroups } from './cli-bundle.mjs'
import { buildEntryPoints } from './entry-points.mjs'
import { common, commonJs, root } from './options.mjs'
import { writePage } from './page.mjs'
import { runNode } from './prepare.mjs'

const dist = path.join(root, 'dist')

/** The build writes here first, so that a running tsctl never sees half of a build. */
const staging = path.join(dist, `.next-${process.pid}`)

/** Bundled CommonJS packages load built-in modules with require(), which ES modules lack. */
const requireInModule =
  "import { createRequire } from 'node:module';const require = createRequire(import.meta.url);"

/** Provides `import.meta.url` in a CommonJS bundle. */
const importMetaUrl = {
  define: { ...common.define, 'import.meta.url': 'moduleUrl' },
  banner: { js: "const moduleUrl = require('url').pathToFileURL(__filename).href;" },
}

const cliFolder = path.join(staging, 'cli')

/**
 * A chunk is a function expression, so that bin/chunk-loader.js can compile the text as it is read.
 * If Node's own require() loads the chunk, `this` is not the global object, and the function runs.
 * The second parenthesis makes V8 compile the function at once, instead of parsing it twice.
 */
const chunkStart =
  '(this===globalThis?f=>f:f=>f(exports,require,module,__filename))' +
  '((function(exports,require,module,__filename){"use strict";'

/** Each entry point is bundled alone, so that the fast path has only the functions it calls. */
async function bundleForNode(input, codeSplitting) {
  const chunks = await bundleCli({
    input,
    output: {
      dir: cliFolder,
      format: 'cjs',
      strict: false,
      entryFileNames: '[name].cjs',
      chunkFileNames: '[name]-[hash].cjs',
      dynamicImportInCjs: false,
      generatedCode: { symbols: false },
      postBanner: chunkStart,
      postFooter: '}))',
      codeSplitting,
    },
  })
  // bin/chunk-loader.js reads a chunk as Latin-1, which would silently change any other character.
  const notAscii = chunks.find(({ code }) => !isAscii(Buffer.from(code)))
  if (notAscii !== undefined) throw new Error(`${notAscii.fileName} is not ASCII`)
  return chunks
}

function writeChunkModules(chunks) {
  const fromRoot = (file) => path.relative(root, file).replaceAll(path.sep, '/')
  // The modules that plugins generate have no path.
  const entries = chunks.map(({ fileName, moduleIds }) => [
    fileName,
    moduleIds.filter(path.isAbsolute).map(fromRoot),
  ])
  const text = JSON.stringify(Object.fromEntries(entries), undefined, 2)
  fs.writeFileSync(path.join(staging, 'chunk-modules.json'), text)
}

async function bundle() {
  const fastPath = 'src/cli/fast-path/start.ts'
  const [cliChunks, fastPathChunks] = await Promise.all([
    bundleForNode({ main: 'src/cli/main.ts' }, { groups: cliGroups() }),
    bundleForNode({ 'fast-path': fastPath }, { groups: fastPathGroups(fastPath) }),
    writePage(path.join(staging, 'page.cjs')),
    buildEntryPoints({
      outdir: staging,
      esm: { ...common, format: 'esm', banner: { js: requireInModule } },
      cjs: { ...commonJs, ...importMetaUrl },
    }),
  ])
  writeChunkModules([...cliChunks, ...fastPathChunks])
}

/** V8's flags in NODE_OPTIONS, such as a heap limit, would make the caches invalid without them. */
function writeCodeCaches() {
  runNode('packaging/code-cache.mjs', [cliFolder], { env: { ...process.env, NODE_OPTIONS: '' } })
}

/** Moves the staged files into dist/. The chunks and their caches are replaced together. */
function publish() {
  const cli = path.join(dist, 'cli')
  const names = fs.readdirSync(staging)
  if (fs.existsSync(cli)) fs.renameSync(cli, path.join(staging, 'previous-cli'))
  for (const name of names) fs.renameSync(path.join(staging, name), path.join(dist, name))
}

try {
  fs.mkdirSync(staging, { recursive: true })
  await bundle()
  writeCodeCaches()
  publish()
} finally {
  fs.rmSync(staging, { recursive: true, force: true })
}
fs.chmodSync(path.join(root, 'bin', 'tsctl.js'), 0o755)
