// This module reads the code blocks of the Kubernetes guide, so that the drill runs them.
import assert from 'node:assert'
import { readFileSync } from 'node:fs'

const guide = readFileSync(new URL('../../../docs/guides/kubernetes.md', import.meta.url), 'utf8')

/** Returns the blocks of one language below a second-level heading, without indentation. */
export function codeBlocks(heading: string, language: 'sh' | 'yaml'): string[] {
  const section = guide.split(/^## /m).find((text) => text.startsWith(`${heading}\n`))
  assert(section !== undefined, `the guide has no section "${heading}"`)
  return [...section.matchAll(/^( *)```(\w+)\n(.*?)^ *```/gms)]
    .filter((match) => match[2] === language)
    .map(([, indent, , code = '']) => code.replace(new RegExp(`^${indent}`, 'gm'), ''))
}
