// Tests that the list of server settings covers every etcd release and matches the manual.
// UPDATE_GOLDEN=1 regenerates the page of the manual.
import { readFileSync } from 'node:fs'
import { describe, expect, test } from 'vitest'
import { parseConfigFile } from '../../../../src/cli/commands/server/config-file.js'
import {
  allSettings,
  type Setting,
  type SettingDescription,
  settingsByGate,
  type UnsupportedSetting,
  unsupportedSettings,
} from '../../../../src/cli/commands/server/setting.js'
import {
  formatDefault,
  helpPlaceholder,
} from '../../../../src/cli/commands/server/setting-values.js'
import { settingGroups, settings } from '../../../../src/server/settings.js'
import { expectGolden } from '../../../support/runner/golden.js'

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
  expectGolden(pageText(), file('docs/reference/server-flags.md'))
})

const zeroIsDefault = Object.values(settings)
  .filter(({ isZeroDefault }) => isZeroDefault)
  .map(({ flag }) => `--${flag}`)

const introduction = `# Server flags

\`tsctl server\` takes the settings of etcd 3.5 to 3.7. You can give a setting in three ways:

| form | example |
| --- | --- |
| a flag | \`--name=m1\` |
| a variable | \`ETCD_NAME=m1\` |
| a key in the YAML or JSON file of \`--config-file\` | \`name: m1\` |

A flag overrides its variable. With \`--config-file\`, the server ignores all other flags and all
\`ETCD_*\` variables.

The tables below use this notation:

- The default is in parentheses after the meaning.
- A flag with the mark † is also accepted as \`--experimental-NAME\`.
- A name without the leading \`--\` is a key of the configuration file. A dot stands for nesting:
  \`client-transport-security.cert-file\` is the key \`cert-file\` in the section
  \`client-transport-security\`.

## Empty values and zero

An empty variable selects the default. So does an empty value in the configuration file.

An empty flag does not always select the default. For example, \`--data-dir=\` does, as in etcd, but
\`--snapshot-count=\` is an error. To get the default, omit the flag.

For these flags, 0 also selects the default:
${quoted(zeroIsDefault, 'conjunction')}.

If \`--grpc-keepalive-interval\` or \`--grpc-keepalive-timeout\` is 0, both flags get their
defaults. \`--grpc-keepalive-min-time=0\` selects 5 minutes.

## Quotes and encodings

The server removes spaces and one pair of quotes around the value of a variable, so
\`ETCD_NAME="m1"\` means \`m1\`. It also ignores CRLF line ends and a byte order mark. One file of
variables therefore works with a shell, with systemd and with \`docker run --env-file\`.

The server refuses a value that still begins or ends with a space or a quote, if that value is the
member's name, a directory or a TLS file. This rule also applies to flags and to the configuration
file.

A configuration file must be in UTF-8, or in UTF-16 with a byte order mark. Its lines may end with
LF or CRLF. A file in which every line ends with CR works too.

## Feature gates

\`--feature-gates\` takes a comma-separated list of \`NAME=true\` or \`NAME=false\`. \
The server supports
the gates ${quoted([...settingsByGate.keys()].sort(), 'conjunction')}.
If you enable \`LeaseCheckpointPersist\`, you must also enable \`LeaseCheckpoint\`.
`

/** The defaults that `resolveServerConfig` derives from other settings, by flag name. */
const derivedDefaults: Readonly<Record<string, string>> = {
  'data-dir': '`NAME.etcd`, where NAME is the value of `--name`',
  'advertise-client-urls': 'the URLs of `--listen-client-urls`',
  'initial-cluster': 'this member alone, from `--name` and `--initial-advertise-peer-urls`',
}

/** The limits of a setting that its help text leaves out, by flag name. */
const remarks: Readonly<Record<string, string>> = {
  'max-cluster-version': 'limits only a cluster with several members',
}

function meaningOf(setting: Setting): string {
  const remark = remarks[setting.flag]
  const about = remark === undefined ? setting.about : `${setting.about}; ${remark}`
  const fixedDefault = formatDefault(setting)
  const defaultText = derivedDefaults[setting.flag] ?? (fixedDefault && `\`${fixedDefault}\``)
  return defaultText ? `${about} (${defaultText})` : about
}

function pageText(): string {
  const groups = Object.entries(settingGroups).map(([title, group]) => {
    const rows = Object.values(group).map((setting) => [
      namesOf(setting, helpPlaceholder(setting)),
      meaningOf(setting),
    ])
    return section(title, '', ['setting', 'meaning'], rows)
  })
  const head = ['settings', 'reason']
  const ignored = unsupportedSettings.filter(({ allowedValues }) => allowedValues === undefined)
  const rejected = unsupportedSettings.filter(({ allowedValues }) => allowedValues !== undefined)
  return [
    introduction,
    ...groups,
    section(
      'Ignored',
      'The server accepts any value for these settings, and logs that they have no effect. It ' +
        'logs nothing for a value that matches its behavior, such as `--enable-v2=false`.',
      head,
      rowsByReason(ignored),
    ),
    section(
      'Refused',
      'The server does not start if one of these settings has a value. Ignoring the setting ' +
        'could weaken access control or split a cluster.',
      head,
      rowsByReason(rejected),
    ),
  ].join('\n')
}

function section(title: string, text: string, head: string[], rows: string[][]): string {
  const lines = [head, head.map(() => '---'), ...rows].map((cells) => `| ${cells.join(' | ')} |`)
  return [`## ${title}`, '', ...(text === '' ? [] : [text, '']), ...lines, ''].join('\n')
}

/** Returns a setting's flag, its former names and its configuration file keys. */
function namesOf(
  { flag, former = [], keys = [], isKeyOnly }: SettingDescription,
  placeholder = '',
): string {
  if (isKeyOnly) return quoted(keys.length === 0 ? [flag] : keys)
  const experimental = `experimental-${flag}`
  const first = `\`--${flag}${placeholder}\`${former.includes(experimental) ? '†' : ''}`
  const otherFlags = former.filter((name) => name !== experimental).map((name) => `--${name}`)
  const others = [...otherFlags, ...keys]
  return others.length === 0 ? first : `${first}, ${quoted(others)}`
}

/** Returns table rows in which settings with the same reason share one row. */
function rowsByReason(settings: readonly UnsupportedSetting[]): string[][] {
  return [...new Set(settings.map(reason))].map((text) => {
    const group = settings.filter((setting) => reason(setting) === text)
    return [group.map((setting) => namesOf(setting)).join(', '), text]
  })
}

function reason({ about, allowedValues = [] }: UnsupportedSetting): string {
  const sentence = `${about.replace(/^(?!etcd)./, (letter) => letter.toUpperCase())}.`
  if (allowedValues.length === 0) return sentence
  return `${sentence} It accepts only ${quoted(allowedValues, 'disjunction')}.`
}

/** Lists names as code. A conjunction has "and" before the last name, and a disjunction "or". */
function quoted(names: readonly string[], type: Intl.ListFormatType = 'unit'): string {
  return new Intl.ListFormat('en', { type }).format(names.map((name) => `\`${name}\``))
}
