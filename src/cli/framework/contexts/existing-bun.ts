// existing-bun.ts: existing.ts for the single executable, without node:fs, which takes long to
// load.
declare const Bun: {
  /** The size of a file that is not there is 0. */
  file(path: string): { readonly size: number }
}

export const fileExists = (path: string): boolean => Bun.file(path).size > 0
