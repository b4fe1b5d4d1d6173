// existing.ts: whether there is a file. An empty one may count as none.
import { existsSync } from 'node:fs'

export const fileExists = (path: string): boolean => existsSync(path)
