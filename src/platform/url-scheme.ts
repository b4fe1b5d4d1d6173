// This module recognizes a URL where a path is expected. The file system would take `gs://bucket`
// for a folder named `gs:`, and a backup would silently stay on the local disk.

/** Returns the scheme of `SCHEME://…` in lower case. A single letter is a Windows drive. */
export const urlSchemeOf = (text: string): string | undefined =>
  /^([a-z][a-z\d+.-]+):\/\//i.exec(text)?.[1]?.toLowerCase()
