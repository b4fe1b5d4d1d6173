// This is the version of `fileExists` for the single executable, which is built with Bun. It avoids
// node:fs, which is slow to load, and treats an empty file as missing.
declare const Bun: {
  /** The size of a missing file is 0. */
  file(path: string): { readonly size: number }
}

export const fileExists = (path: string): boolean => Bun.file(path).size > 0
