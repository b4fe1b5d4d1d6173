// This module reads the procedures of docs/guides/mirror.md, for the checks that execute them.
import assert from 'node:assert'
import { readFileSync } from 'node:fs'

const guide = readFileSync(new URL('../../docs/guides/mirror.md', import.meta.url), 'utf8')

/** Returns the command lines of each numbered step below a second-level heading. */
export function readSteps(heading: string): string[][] {
  const section = guide.split(/^## /m).find((text) => text.startsWith(`${heading}\n`))
  assert(section !== undefined, `the guide has no section "${heading}"`)
  const [, ...steps] = section.replace(/\\\n */g, '').split(/^\d+\. /m)
  return steps.map((step) =>
    [...step.matchAll(/```sh\n(.*?)```/gs)].flatMap(([, code = '']) =>
      code.split('\n').flatMap((line) => line.trim() || []),
    ),
  )
}
