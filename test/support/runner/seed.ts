// This module fixes the seed of property tests, so that every run generates the same cases and
// a failure can be attributed to the change under test. `SEED=2 npx vitest run` generates other
// cases.
import fc from 'fast-check'

fc.configureGlobal({ seed: Number(process.env.SEED ?? 1) })
