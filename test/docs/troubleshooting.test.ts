// Tests that the tables in docs/guides/troubleshooting.md contain exactly the messages of the
// connection diagnosis. UPDATE_GOLDEN=1 regenerates them.
import { readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import {
  type DiagnosisStep,
  diagnose,
  diagnosisTable,
  type Symptom,
} from '../../src/connection/diagnosis/diagnosis.js'

const page = path.join(import.meta.dirname, '../../docs/guides/troubleshooting.md')

/**
 * Maps each section title, which is a symptom that the user sees, to the diagnosis steps that it
 * covers.
 */
const sections: Readonly<Record<string, readonly DiagnosisStep[]>> = {
  'The endpoint is unreachable': ['name', 'address', 'tcp'],
  'TLS and certificates': ['tls'],
  'The endpoint is not a working etcd': ['http2', 'version'],
  'Users and permissions': ['login', 'permissions'],
  'The cluster is unavailable': ['quorum', 'leader', 'read', 'write'],
  'The cluster is slow': ['disk', 'peers', 'elections', 'watchers'],
  'Clients overload the cluster': ['load'],
  'The database and the clock': ['quota', 'fragmentation', 'alarms', 'clock', 'history'],
  'The backup': ['backup'],
}

const fixedPlaceholders: Readonly<Record<string, string>> = {
  beforeDefrag: '',
  where: 'HOST:PORT',
  client: 'HOST:PORT',
  voter: 'HOST:PORT',
  tsctl: 'tsctl',
  defrag: 'tsctl defrag --cluster',
  root: 'tsctl --user root',
  anyone: 'tsctl',
  atLeader: 'tsctl --endpoints LEADER',
  keysHint: '`du` shows their size',
  what: 'read or write permission for KEY',
  whom: 'to all users with the role ROLE',
  grant: 'tsctl --user root role grant-permission ROLE readwrite KEY',
}

/** Replaces each fact in a message with a placeholder such as HOST or PORT. */
const placeholders = new Proxy(fixedPlaceholders, {
  get: (_, name: string) =>
    ['precondition', 'note'].includes(name)
      ? undefined
      : (fixedPlaceholders[name] ?? name.toUpperCase()),
})

function tableOf(steps: readonly DiagnosisStep[]): string {
  const signs = (Object.keys(diagnosisTable) as Symptom[]).filter((sign) =>
    steps.includes(diagnosisTable[sign].step),
  )
  const rows = signs.map((sign) => {
    const { cause, remedy, isPermanent, isWarning } = diagnose({
      symptom: sign,
      facts: placeholders,
    })
    const when = isWarning ? 'by `doctor`' : isPermanent ? 'immediately' : 'at the timeout'
    return `| ${cause} | ${remedy} | ${when} |`
  })
  return ['| problem | remedy | reported |', '| --- | --- | --- |', ...rows, ''].join('\n')
}

test.each(Object.entries(sections))('the table under "%s" is up to date', (title, steps) => {
  const text = readFileSync(page, 'utf8')
  const [section = '', head = '', actual] =
    new RegExp(`(\\n### ${title}\\n\\n)((?:\\|.*\\n)*)`).exec(text) ?? []
  expect(section).not.toBe('')
  const expected = tableOf(steps)
  if (process.env.UPDATE_GOLDEN)
    writeFileSync(
      page,
      text.replace(section, () => head + expected),
    )
  else expect(actual).toBe(expected)
})

test('every diagnosis step belongs to a section', () => {
  const covered = Object.values(sections).flat()
  expect(new Set(covered)).toEqual(new Set(Object.values(diagnosisTable).map(({ step }) => step)))
})
