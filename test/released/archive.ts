// This module unpacks the recorded archives. Each data directory has a preallocated WAL segment of
// 64 MB, which `tar` would write in full. Here, the zeros at the end of a file become a hole.
import { mkdir, readFile, truncate, writeFile } from 'node:fs/promises'
import path from 'node:path'
import { gunzipSync } from 'node:zlib'

const blockBytes = 512
const zeros = Buffer.alloc(65_536)

/** Unpacks a .tar.gz of directories and regular files into `to`, and returns that path. */
export async function unpackArchive(archive: string, { to }: { to: string }): Promise<string> {
  const compressed = await readFile(archive)
  // The last field of gzip is the uncompressed size. With it, zlib fills a single buffer.
  const tar = gunzipSync(compressed, {
    chunkSize: compressed.readUInt32LE(compressed.length - 4) + 1,
  })
  for (let at = 0; tar[at]; ) {
    const readField = (offset: number, length: number): string =>
      tar.toString('utf8', at + offset, at + offset + length).replace(/\0.*/s, '')
    const file = path.join(to, readField(0, 100))
    const mode = Number.parseInt(readField(100, 8), 8)
    const size = Number.parseInt(readField(124, 12), 8)
    const type = readField(156, 1)
    at += blockBytes
    if (type === '5') await mkdir(file, { recursive: true, mode })
    else if (type === '0') {
      await writeFile(file, withoutFinalZeros(tar.subarray(at, at + size)), { mode })
      await truncate(file, size)
    } else throw new Error(`${archive} has an entry of the unsupported type ${type}: ${file}`)
    at += Math.ceil(size / blockBytes) * blockBytes
  }
  return to
}

function withoutFinalZeros(content: Buffer): Buffer {
  let rest = content
  while (rest.subarray(-zeros.length).equals(zeros)) rest = rest.subarray(0, -zeros.length)
  return rest
}
