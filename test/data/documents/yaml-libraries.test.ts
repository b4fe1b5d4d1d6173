// Checks that the files which YAML libraries write are read unchanged, and without likely mistakes.
import fc from 'fast-check'
import { expect, test } from 'vitest'
import { repetitions } from '../../support/runner/repetitions.js'
import { libraryFiles } from './library-yaml.js'
import { readSettings } from './read-settings.js'

test('what a library writes is read unchanged', async () => {
  const property = fc.asyncProperty(libraryFiles, async ({ text, values, mayBeRefused }) => {
    const reading = await readSettings(text, 'a.yaml')
    const problems = reading.problems.filter((it) => !mayBeRefused || !it.includes('no-break'))
    expect({ ...reading, problems }).toEqual({ values, problems: [] })
  })
  await fc.assert(property, { numRuns: repetitions({ always: 40, all: 600 }), endOnFailure: true })
})
