// This module opens a file with the flags that take a lock. Node passes them on to the system; the
// single executable uses locking-open-bun.ts.
import fs from 'node:fs/promises'
import type { OpenWithFlags } from './file-locks.js'

export const openWithLockFlags: OpenWithFlags = (file, flags) => fs.open(file, flags)
