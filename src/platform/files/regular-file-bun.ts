// This is the version of `regular-file.ts` for the single executable, which is built with Bun. It
// avoids node:fs, which is slow to load.
declare const Bun: {
  file(path: string): { readonly size: number; arrayBuffer(): Promise<ArrayBuffer> }
}

/** Bun would read a path that begins with `s3://` from a bucket. */
export const sizeOf = (path: string): number => (path.startsWith('s3://') ? 0 : Bun.file(path).size)

export const readRegularFile = async (path: string): Promise<Buffer> =>
  Buffer.from(await Bun.file(path).arrayBuffer())
