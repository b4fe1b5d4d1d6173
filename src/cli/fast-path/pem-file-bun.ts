// This is the version of `readPemFile` for the single executable, which is built with Bun. It
// returns a reference to the file instead of its contents: Bun's sockets can read certificate and
// key files themselves, which avoids loading node:fs.

declare const Bun: { file(name: string): { readonly size: number } }

export function readPemFile(name: string): Buffer {
  const file = Bun.file(name)
  if (file.size === Number.POSITIVE_INFINITY) throw new Error(`${name} is not a file`)
  const content: unknown = file
  // The cast is safe because the value is passed only to Bun's socket, which accepts a file or a
  // Buffer.
  return content as Buffer
}
