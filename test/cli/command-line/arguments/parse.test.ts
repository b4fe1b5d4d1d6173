// These tests check that the argument parser follows the rules of Go's pflag, with one case per
// rule, and that it produces pflag's exact error messages.
import { describe, expect, test } from 'vitest'
import { parseBool, parseInt64 } from '../../../../src/cli/command-line/arguments/flag-values.js'
import { type Flag, parseCommandLine } from '../../../../src/cli/command-line/arguments/parse.js'
import { globalFlags } from '../../../../src/cli/command-line/flags/global-flags.js'
import { collectFlags } from '../../../../src/cli/command-line/resolve-command.js'

const declared = collectFlags((command) =>
  command
    .option('--prefix', '', false)
    .option('--rev <int>', '', parseInt64, 0n)
    .option('--order <string>', '', ''),
)
const help: Flag = { name: 'help', short: 'h', key: 'help', isBoolean: true, parse: parseBool }
const flags: readonly Flag[] = [...globalFlags, help, ...declared]

const values = (...args: string[]): unknown => parseCommandLine(args, flags).values
const positionals = (...args: string[]): unknown => parseCommandLine(args, flags).positionals

describe('flag values', () => {
  test.each([
    [['--order=ASCEND'], { order: 'ASCEND' }],
    [['--order', 'ASCEND'], { order: 'ASCEND' }],
    [['--order='], { order: '' }],
    [['--order', ''], { order: '' }],
    [['--order=a=b'], { order: 'a=b' }],
    [['-w', 'json'], { writeOut: 'json' }],
    [['-wjson'], { writeOut: 'json' }],
    [['-w=json'], { writeOut: 'json' }],
    [['-w='], { writeOut: '=' }],
    [['-hw', 'json'], { help: true, writeOut: 'json' }],
    [['-hwjson'], { help: true, writeOut: 'json' }],
    [['-h=false', 'a'], { help: false }],
    [['--prefix'], { prefix: true }],
    [['--prefix=false'], { prefix: false }],
    [['--prefix=0'], { prefix: false }],
    [['--rev', '-5'], { rev: -5n }],
    [['--rev', '0x10'], { rev: 16n }],
    [['--order', '--prefix'], { order: '--prefix' }],
    [['--order', '--'], { order: '--' }],
    [['--rev=1', '--rev=2'], { rev: 2n }],
    [['--command-timeout=1m30s'], { commandTimeoutMs: 90_000 }],
    [['--endpoints=a,b', '--endpoints', 'c'], { endpoints: ['a', 'b', 'c'] }],
    [['--endpoints='], { endpoints: [] }],
  ] as const)('parses %j', (args, expected) => {
    expect(values(...args)).toEqual(expected)
  })
})

describe('positional arguments', () => {
  test.each([
    [
      ['k', '--prefix', 'false'],
      ['k', 'false'],
    ],
    [
      ['--prefix', 'k', '--rev', '3', 'e'],
      ['k', 'e'],
    ],
    [
      ['-', 'a'],
      ['-', 'a'],
    ],
    [[''], ['']],
    [
      ['k', '--', '-x'],
      ['k', '-x'],
    ],
    [
      ['--', '--prefix', '--', '-w'],
      ['--prefix', '--', '-w'],
    ],
  ] as const)('parses %j', (args, expected) => {
    expect(positionals(...args)).toEqual(expected)
  })

  test('reports the position of the -- separator', () => {
    expect(parseCommandLine(['a', 'b', '--', 'c'], flags).positionalsBeforeSeparator).toBe(2)
    expect(parseCommandLine(['--', 'c'], flags).positionalsBeforeSeparator).toBe(0)
    expect(parseCommandLine(['a', 'b'], flags).positionalsBeforeSeparator).toBeUndefined()
  })

  test('reports the names of the flags that were given', () => {
    const { explicitFlags } = parseCommandLine(['--prefix=false', '-w', 'json', 'k'], flags)
    expect([...explicitFlags]).toEqual(['prefix', 'write-out'])
  })
})

describe('errors', () => {
  const syntax = (text: string) => `strconv.ParseInt: parsing "${text}": invalid syntax`
  test.each([
    [['--x'], 'unknown flag: --x'],
    [['--x=1'], 'unknown flag: --x'],
    [['--pref'], 'unknown flag: --pref'],
    [['-x'], "unknown shorthand flag: 'x' in -x"],
    [['-prefix'], "unknown shorthand flag: 'p' in -prefix"],
    [['-hxy'], "unknown shorthand flag: 'x' in -xy"],
    [['--order'], 'flag needs an argument: --order'],
    [['-w'], "flag needs an argument: 'w' in -w"],
    [['-hw'], "flag needs an argument: 'w' in -w"],
    [['---x'], 'bad flag syntax: ---x'],
    [['--=x'], 'bad flag syntax: --=x'],
    [['--rev', 'abc'], `invalid argument "abc" for "--rev" flag: ${syntax('abc')}`],
    [['--rev='], `invalid argument "" for "--rev" flag: ${syntax('')}`],
    [
      ['--hex=maybe'],
      'invalid argument "maybe" for "--hex" flag: ' +
        'strconv.ParseBool: parsing "maybe": invalid syntax',
    ],
    [
      ['-h=x'],
      'invalid argument "x" for "-h, --help" flag: strconv.ParseBool: parsing "x": invalid syntax',
    ],
    [
      ['--command-timeout=5'],
      'invalid argument "5" for "--command-timeout" flag: time: missing unit in duration "5"',
    ],
    [
      ['--endpoints', 'a"b'],
      'invalid argument "a\\"b" for "--endpoints" flag: ' +
        'parse error on line 1, column 2: bare " in non-quoted field',
    ],
    [
      ['--color', 'red'],
      'invalid argument "red" for "--color" flag: must be one of auto, always, never',
    ],
  ] as const)('rejects %j', (args, message) => {
    const expectedError = { message, code: 'failure' }
    expect(() => parseCommandLine(args, flags)).toThrow(expect.objectContaining(expectedError))
  })

  test('reports the first invalid argument', () => {
    expect(() => parseCommandLine(['--rev=a', '--x'], flags)).toThrow('invalid argument "a"')
    expect(() => parseCommandLine(['--x', '--rev=a'], flags)).toThrow('unknown flag: --x')
  })
})
