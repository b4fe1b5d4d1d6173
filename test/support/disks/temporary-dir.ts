// This module creates a temporary directory that its caller removes. It does not import vitest,
// because scripts and the benchmark load it too. Most tests use test-dirs.ts instead.
import { mkdtempSync, rmSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import path from 'node:path'

export interface TemporaryDir extends Disposable, AsyncDisposable {
  readonly dir: string
  /** Returns the path of `name` in the directory. */
  file(name: string): string
  /** Removes the directory with its contents, as disposal does. */
  removeDir(): Promise<void>
}

/** The default `prefix` is short, because the path of a Unix socket has about 100 bytes at most. */
export function temporaryDir(prefix = 'test-'): TemporaryDir {
  const dir = mkdtempSync(path.join(tmpdir(), prefix))
  const options = { recursive: true, force: true }
  const removeDir = () => rm(dir, options)
  return {
    dir,
    file: (name) => path.join(dir, name),
    removeDir,
    [Symbol.asyncDispose]: removeDir,
    [Symbol.dispose]: () => rmSync(dir, options),
  }
}
