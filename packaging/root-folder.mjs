// This script creates a minimal root file system that contains only the single executable, its
// aliases, its manual and licenses, and the shared libraries that it needs. The Dockerfile uses it
// for the image.
//
//   node packaging/root-folder.mjs FOLDER [FILE ...]     also copies these local files into FOLDER
import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { copyDocuments } from './documents.mjs'
import { root } from './options.mjs'

const binaries = 'usr/local/bin'

export function makeRootFolder(folder, files = []) {
  fs.mkdirSync(path.join(folder, 'proc'), { recursive: true })
  const executable = path.join(root, 'dist/bin/tsctl')
  copy(executable, path.join(folder, binaries, 'tsctl'))
  for (const name of ['etcd', 'etcdctl', 'etcdutl']) {
    fs.symlinkSync('tsctl', path.join(folder, binaries, name))
  }
  copyDocuments(path.join(folder, 'usr/share/doc/tsctl'))
  for (const file of [...librariesOf(executable), ...files]) copy(file, path.join(folder, file))
}

/**
 * Returns the shared libraries of `file`. A line from ldd is `libm.so.6 =>
 * /lib/x86_64-linux-gnu/libm.so.6 (0x…)`, or just the path for the loader.
 */
function librariesOf(file) {
  const lines = execFileSync('ldd', [file], { encoding: 'utf8' }).split('\n')
  return lines.flatMap((line) => /(?:^|\s)(\/\S+) \(0x/.exec(line)?.[1] ?? [])
}

function copy(from, to) {
  fs.mkdirSync(path.dirname(to), { recursive: true })
  fs.copyFileSync(from, to)
}

if (process.argv[1] === import.meta.filename) makeRootFolder(process.argv[2], process.argv.slice(3))
