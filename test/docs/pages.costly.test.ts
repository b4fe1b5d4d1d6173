// Tests that the examples in the manual print what is shown. The `console` blocks of each page run
// in a shell against an initially empty server. docs/reference/commands.md and the pages with two
// clusters have their own tests. UPDATE_GOLDEN=1 writes the actual output into the pages.
import { test } from 'vitest'
import { needsBash } from '../support/programs/system-programs.js'
import { compareOrUpdate, inputsOf, pagesWithProd } from './page-examples.js'
import { pages } from './pages.js'
import { recordTranscripts } from './transcript.js'

const pagesWithExamples = pages.filter(
  (page) =>
    page !== 'docs/reference/commands.md' &&
    !pagesWithProd.includes(page) &&
    inputsOf(page).length > 0,
)

test.each(pagesWithExamples)('the examples in %s print what is shown', needsBash, async (page) => {
  compareOrUpdate(page, await recordTranscripts(inputsOf(page)))
})
