// This module copies what accompanies the single executable in an archive or the image: the files
// of the npm package other than its code, and the licenses of everything in the executable.
import fs from 'node:fs'
import path from 'node:path'
import { manifest, root } from './options.mjs'

/** @param {string} folder */
export function copyDocuments(folder) {
  const documents = manifest.files.filter((name) => !/^!?(bin|dist)\b/.test(name))
  for (const name of [...documents, 'dist/bin/LICENSES.txt']) {
    fs.cpSync(path.join(root, name), path.join(folder, path.basename(name)), { recursive: true })
  }
}
