// This module reads the code blocks of a guide, for the drills that execute them.
import assert from 'node:assert'
import { readFileSync } from 'node:fs'

/** Returns the blocks of one language below a second-level heading, without indentation. */
export function readCodeBlocks(
  file: string,
  heading: string,
  language: 'sh' | 'yaml' | 'json' | 'ini',
): string[] {
  const guide = readFileSync(new URL(`../../${file}`, import.meta.url), 'utf8')
  const section = guide.split(/^## /m).find((text) => text.startsWith(`${heading}\n`))
  assert(section !== undefined, `${file} has no section "${heading}"`)
  return [...section.matchAll(/^( *)```(\w+)\n(.*?)^ *```/gms)]
    .filter((match) => match[2] === language)
    .map(([, indent, , code = '']) => code.replace(new RegExp(`^${indent}`, 'gm'), ''))
}
