// The tables of docs/troubleshooting.md hold what the diagnosis says, and nothing else.
// UPDATE_GOLDEN=1 writes them anew.
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import {
  type DiagnosisStep,
  diagnose,
  diagnosisTable,
  type Symptom,
} from '../../src/connection/diagnosis/diagnosis.js'

const page = path.join(import.meta.dirname, '../../docs/troubleshooting.md')

/** What the user sees, and the steps of the diagnosis that it belongs to. */
const sections: Readonly<Record<string, readonly DiagnosisStep[]>> = {
  'The endpoint is not reached': ['name', 'address', 'tcp'],
  'TLS and certificates': ['tls'],
  'Something else answers': ['http2', 'version'],
  'Users and permissions': ['login', 'permissions'],
  'The cluster does not answer': ['quorum', 'leader', 'read', 'write'],
  'The database and the clock': ['quota', 'fragmentation', 'alarms', 'clock', 'history'],
}

const known: Readonly<Record<string, string>> = {
  where: 'HOST:PORT',
  client: 'HOST:PORT',
  voter: 'HOST:PORT',
  tsctl: 'tsctl',
  root: 'tsctl --user root',
  anyone: 'tsctl',
  what: 'read or write KEY',
  whom: 'to all with the role ROLE',
  grant: 'tsctl --user root role grant-permission ROLE readwrite KEY',
}

/** Facts stand there as a user writes a place: HOST, PORT. */
const places = new Proxy(known, {
  get: (_, name: string) => known[name] ?? name.toUpperCase(),
})

function tableOf(steps: readonly DiagnosisStep[]): string {
  const signs = (Object.keys(diagnosisTable) as Symptom[]).filter((sign) =>
    steps.includes(diagnosisTable[sign].step),
  )
  const rows = signs.map((sign) => {
    const { cause, remedy, isPermanent, isWarning } = diagnose({ symptom: sign, facts: places })
    const when = isWarning ? 'by `doctor`' : isPermanent ? 'at once' : 'at the time limit'
    return `| ${cause} | ${remedy} | ${when} |`
  })
  return ['| what is wrong | what helps | told |', '| --- | --- | --- |', ...rows, ''].join('\n')
}

test.each(Object.entries(sections))('%s', (title, steps) => {
  const text = readFileSync(page, 'utf8')
  const [whole = '', head = '', shown] =
    new RegExp(`(\\n### ${title}\\n\\n)((?:\\|.*\\n)*)`).exec(text) ?? []
  expect(whole).not.toBe('')
  const expected = tableOf(steps)
  if (process.env.UPDATE_GOLDEN)
    writeFileSync(
      page,
      text.replace(whole, () => head + expected),
    )
  else expect(shown).toBe(expected)
})

test('every step is somewhere', () => {
  const covered = Object.values(sections).flat()
  expect(new Set(covered)).toEqual(new Set(Object.values(diagnosisTable).map(({ step }) => step)))
})
