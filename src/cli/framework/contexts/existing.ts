// This module checks whether a file exists. The single-executable build replaces this module with a
// version that treats an empty file as missing.
import { existsSync } from 'node:fs'

export const fileExists = (path: string): boolean => existsSync(path)
