// This module collects the licenses of the third-party packages in the bundles. Those licenses
// require their text and copyright notice to accompany every copy, and minification removes both,
// so the package ships them in dist/LICENSES.txt.
import fs from 'node:fs'
import path from 'node:path'
import { bundledPackages } from './bundled-packages.mjs'
import { root } from './options.mjs'

/**
 * Returns the text of dist/LICENSES.txt.
 * @throws Error if a bundled package has no license text
 */
export async function licenses() {
  const folders = await bundledPackages()
  const sections = [...folders].sort().map(([folder, usedFiles]) => licenseOf(folder, usedFiles))
  const separator = `\n\n${'-'.repeat(78)}\n\n`
  return `tsctl contains parts of these packages.\n\n${sections.join(separator)}\n`
}

function licenseOf(folder, usedFiles) {
  const read = (file) => fs.readFileSync(path.join(root, file), 'utf8')
  const { name, version, license } = JSON.parse(read(`${folder}/package.json`))
  const file = fs.readdirSync(path.join(root, folder)).find((entry) => /^licen[cs]e/i.test(entry))
  // Some packages of the AWS SDK have no license file, but have the same license as the others.
  const fallback = () =>
    name.startsWith('@aws-sdk/') && license === 'Apache-2.0'
      ? read('node_modules/@aws-sdk/client-s3/LICENSE').trim()
      : copyrightHeaders(usedFiles.map(read))
  const text = file === undefined ? fallback() : read(`${folder}/${file}`).trim()
  if (text === '') throw new Error(`${name} ${version} is bundled but has no license text`)
  return `${name} ${version}: ${license}\n\n${text}`
}

/**
 * Returns the header comments that contain a copyright notice, for a package without a license
 * file.
 */
function copyrightHeaders(texts) {
  const headers = texts.map((text) => /^(\/\/.*\n)+/.exec(text)?.[0].trim() ?? '')
  return [...new Set(headers)].filter((header) => header.includes('Copyright')).join('\n\n')
}
