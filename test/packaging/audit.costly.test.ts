// Tests `npm run check:audit` against a registry with invented advisories.
import { expect, test } from 'vitest'
import { startFakeRegistry } from './fake-registry.js'

const script = ['scripts/check/audit.mjs']

test('reports an advisory of a bundled library, and none of a development tool', async () => {
  const advisory = { title: 'a flaw', url: 'URL', severity: 'low', vulnerable_versions: '*' }
  const advisories = { commander: [{ ...advisory, id: 1 }], 'axe-core': [{ ...advisory, id: 2 }] }
  const runNode = await startFakeRegistry(({ method, url = '' }) => [
    200,
    method === 'POST' ? advisories : { name: url.slice(1), versions: {} },
  ])
  const { code, stdout } = await runNode(script)
  expect(stdout).toMatch(/^commander \* \(low\): a flaw URL\n.*advisories: 1\n$/)
  expect(code).toBe(1)
})

test('fails if the registry refuses the audit', async () => {
  const runNode = await startFakeRegistry(() => [405, {}])
  const stderr = expect.stringContaining('the libraries were not audited: 405')
  expect(await runNode(script)).toMatchObject({ code: 2, stderr })
})
