// Tests that the list of server settings covers every etcd release and matches the manual.
// UPDATE_GOLDEN=1 regenerates the page of the manual.
import { readFileSync, writeFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { parseConfigFile } from '../../../../src/cli/commands/server/config-file.js'
import {
  allSettings,
  featureGatesSetting,
  type SettingDescription,
  type UnsupportedSetting,
  unsupportedSettings,
} from '../../../../src/cli/commands/server/setting.js'
import { formatDefault } from '../../../../src/cli/commands/server/setting-values.js'
import { settingGroups, settings } from '../../../../src/server/settings.js'

const file = (name: string): URL => new URL(`../../../../${name}`, import.meta.url)
const readFixtureList = (list: string): string[] =>
  readFileSync(file(`fixtures/settings/${list}.txt`), 'utf8')
    .split('\n')
    .filter(Boolean)

describe.each(['3.5', '3.6', '3.7'])('the settings of etcd %s', (release) => {
  test('every flag is recognized', () => {
    // --config-file and --version control the command itself and are not settings.
    const flags = allSettings.filter(({ isKeyOnly }) => !isKeyOnly)
    const known = ['config-file', 'version', ...flags.flatMap(allNames)]
    expect(readFixtureList(`flags-${release}`).filter((name) => !known.includes(name))).toEqual([])
  })

  test('every configuration file key is recognized, including in upper case', () => {
    const content = (key: string): string =>
      key.split('.').reduceRight((value, part) => `{"${part}": ${value}}`, '"1"')
    for (const key of readFixtureList(`keys-${release}`)) {
      expect(parseConfigFile(content(key)).unknownKeys).toEqual([])
      expect(parseConfigFile(content(key.toUpperCase())).unknownKeys).toEqual([])
    }
  })
})

const allNames = ({ flag, former = [] }: SettingDescription): string[] => [flag, ...former]

test('the settings tables in the manual are up to date', () => {
  const page = file('docs/reference/server-flags.md')
  const text = pageText()
  if (process.env.UPDATE_GOLDEN === '1') writeFileSync(page, text)
  expect(readFileSync(page, 'utf8')).toBe(text)
})

const zeroIsDefault = Object.values(settings)
  .filter(({ isZeroDefault }) => isZeroDefault)
  .map(({ flag }) => `--${flag}`)

const introduction = `# Settings of the server

\`tsctl server\` takes the settings of etcd 3.5 to 3.7: as a flag (\`--name=m1\`), as a variable
(\`ETCD_NAME=m1\`), or as a key of a YAML or JSON file (\`--config-file\`, which is then the only
source). A key in a section is written here with dots.

An empty text is the default unless the table says otherwise, as templates leave variables empty.
So is zero for ${quoted(zeroIsDefault)} and \`--grpc-keepalive-*\`.

\`--${featureGatesSetting.flag}\` sets some of them, too, by the names of etcd's features:
${featureGatesSetting.about}.

A file of variables may be written for a shell, for systemd or for \`docker run --env-file\`:
blanks at the ends of a value, one pair of quotes around it, the line ends and the byte-order mark
of Windows do not count. A name or path that still begins or ends with a blank or a quote is
refused, also as a flag or in a configuration file. Such a file may be in UTF-8, or in UTF-16 with a
byte-order mark.

This page is written by
\`UPDATE_GOLDEN=1 npx vitest run test/cli/commands/server/settings.test.ts\`.
`

function pageText(): string {
  const groups = Object.entries(settingGroups).map(([title, group]) => {
    const rows = Object.values(group).map((setting) => {
      return [...names(setting), quoted([formatDefault(setting) ?? '']), setting.about]
    })
    return section(
      title,
      '',
      ['setting', 'other names, keys in a file', 'default', 'what it sets'],
      rows,
    )
  })
  const head = ['setting', 'other names, keys in a file', 'why']
  const ignored = unsupportedSettings.filter(({ allowedValues }) => allowedValues === undefined)
  const rejected = unsupportedSettings.filter(({ allowedValues }) => allowedValues !== undefined)
  return [
    introduction,
    ...groups,
    section(
      'Ignored',
      'Any value is taken, and the log says that it sets nothing.',
      head,
      rowsByReason(ignored),
    ),
    section(
      'Refused',
      'With any value but an empty one the server does not start, because ignoring it would let ' +
        'somebody in or split a cluster.',
      head,
      rowsByReason(rejected),
    ),
  ].join('\n')
}

function section(title: string, text: string, head: string[], rows: string[][]): string {
  const lines = [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`)
  return [`## ${title}`, '', ...(text === '' ? [] : [text, '']), ...lines, ''].join('\n')
}

/** Returns two table cells: the flags, and their former names and configuration file keys. */
function names(...settings: readonly SettingDescription[]): [string, string] {
  const flags = settings.filter(({ isKeyOnly }) => !isKeyOnly).map(({ flag }) => `--${flag}`)
  const others = settings.flatMap(({ flag, former = [], keys = [], isKeyOnly }) => {
    const fileKeys = isKeyOnly && keys.length === 0 ? [flag] : keys
    return [...former.map((each) => `--${each}`), ...fileKeys]
  })
  return [quoted(flags), quoted(others)]
}

/** Returns table rows in which settings with the same reason share one row. */
function rowsByReason(settings: readonly UnsupportedSetting[]): string[][] {
  return [...new Set(settings.map(reason))].map((text) => {
    return [...names(...settings.filter((setting) => reason(setting) === text)), text]
  })
}

const reason = ({ about, allowedValues = [] }: UnsupportedSetting): string =>
  allowedValues.length === 0 ? about : `${about}, unless it is ${quoted(allowedValues)}`

function quoted(names: readonly string[]): string {
  return names
    .filter(Boolean)
    .map((name) => `\`${name}\``)
    .join(', ')
}
