// pem-file-bun.ts: pem-file.ts for the single executable, whose sockets read such files themselves:
// that saves loading node:fs.

declare const Bun: { file(name: string): { readonly size: number } }

export function readPemFile(name: string): Buffer {
  const file = Bun.file(name)
  if (file.size === Number.POSITIVE_INFINITY) throw new Error(`${name} is not a file`)
  const content: unknown = file
  // It goes to BunSocket alone, which takes either.
  return content as Buffer
}
