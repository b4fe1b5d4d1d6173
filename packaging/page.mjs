// page.mjs: the page of `tsctl ui` as two texts in one module, dist/page.cjs, so that the tool
// has it wherever it runs. In the single executable it stands among the other modules.
import fs from 'node:fs'
import path from 'node:path'
import { build } from 'esbuild'
import { root } from './options.mjs'

const folder = path.join(root, 'src/cli/ui/web')

/** Old enough for a browser that nobody has updated for two years. */
const target = ['chrome120', 'firefox121', 'safari17']

async function pageText() {
  const options = { absWorkingDir: root, bundle: true, minify: true, write: false, target }
  const built = async (name, more = {}) => {
    const { outputFiles } = await build({
      ...options,
      ...more,
      entryPoints: [path.join(folder, name)],
      legalComments: 'none',
    })
    return outputFiles[0].text
  }
  const jsx = { jsx: 'automatic', jsxImportSource: 'preact', format: 'iife' }
  const [script, style] = await Promise.all([built('main.tsx', jsx), built('style.css')])
  const html = fs.readFileSync(path.join(folder, 'index.html'), 'utf8')
  // A style sheet of its own would be one more request that the first picture waits for.
  const sheet = `const sheet = new CSSStyleSheet()
    sheet.replaceSync(${JSON.stringify(style)})
    document.adoptedStyleSheets = [sheet]`
  return `export const page = ${JSON.stringify({ html, script: `{${sheet}}${script}` })}\n`
}

/** Puts the texts into the place of src/cli/ui/web/assets.ts. */
export const embeddedPage = {
  name: 'page-inside',
  setup(context) {
    context.onLoad({ filter: /[\\/]web[\\/]assets\.ts$/ }, async () => {
      return { contents: await pageText(), loader: 'js' }
    })
  },
}
