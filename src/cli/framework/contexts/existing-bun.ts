// This is the single executable's version of `fileExists`. It avoids node:fs, which is slow to
// load, and treats an empty file as missing.
declare const Bun: {
  /** The size of a missing file is 0. */
  file(path: string): { readonly size: number }
}

export const fileExists = (path: string): boolean => Bun.file(path).size > 0
