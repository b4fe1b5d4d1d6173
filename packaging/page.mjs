// This module bundles the web UI (`tsctl ui`) into two strings, its HTML and its script, so that
// the CLI needs no separate asset files. They are stored in dist/page.cjs, or among the other
// modules in the single executable.
import fs from 'node:fs'
import path from 'node:path'
import { build } from 'esbuild'
import { root } from './options.mjs'

const folder = path.join(root, 'src/cli/ui/web')

/** These targets support a browser that has not been updated for two years. */
const target = ['chrome120', 'firefox121', 'safari17']

/** Returns the value of `page` in the assets module, as JSON. */
async function buildPage() {
  const options = { absWorkingDir: root, bundle: true, minify: true, write: false, target }
  const bundleFile = async (name, overrides = {}) => {
    const { outputFiles } = await build({
      ...options,
      ...overrides,
      entryPoints: [path.join(folder, name)],
      legalComments: 'none',
    })
    return outputFiles[0].text
  }
  const jsx = { jsx: 'automatic', jsxImportSource: 'preact', format: 'iife' }
  const [script, style] = await Promise.all([bundleFile('main.tsx', jsx), bundleFile('style.css')])
  const html = fs.readFileSync(path.join(folder, 'index.html'), 'utf8')
  // Inline the CSS, because a separate style sheet would delay the first paint by one request.
  const sheet = `const sheet = new CSSStyleSheet()
    sheet.replaceSync(${JSON.stringify(style)})
    document.adoptedStyleSheets = [sheet]`
  return JSON.stringify({ html, script: `{${sheet}}${script}` })
}

/** A rolldown plugin that replaces the web UI's assets module with the bundled strings. */
export const embeddedPage = {
  name: 'embedded-page',
  load: {
    filter: { id: /[\\/]web[\\/]assets\.ts$/ },
    handler: async () => `export const page = ${await buildPage()}`,
  },
}

/** Writes the file from which the assets module reads the page if the CLI runs from source. */
export async function writePage(file) {
  fs.writeFileSync(file, `exports.page = ${await buildPage()}\n`)
}
