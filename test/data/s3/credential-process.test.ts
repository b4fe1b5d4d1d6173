// Tests how a `credential_process` is split and run. The arguments are those that botocore finds.
import { expect, test } from 'vitest'
import {
  runCredentialProcess,
  splitPosixCommand,
  splitWindowsCommand,
} from '../../../src/data/s3/credential-process.js'
import { systemClock } from '../../../src/platform/time/clock.js'
import { skipWhen } from '../../support/runner/skipping.js'

test('a command is split by the rules of its system', () => {
  expect(splitPosixCommand(String.raw`a\ b 'c\'"\"\d" ''`)).toEqual(['a b', 'c\\"\\d', ''])
  expect(splitWindowsCommand(String.raw`"C:\a b\\" c\"d 'e`)).toEqual(['C:\\a b\\', 'c"d', "'e"])
  for (const split of [splitPosixCommand, splitWindowsCommand])
    expect(() => split('a "b')).toThrow('unclosed quote')
})

const needsPosix = skipWhen(process.platform === 'win32', 'Windows lacks these commands')

test.each([
  ['tsctl-missing-program', /ENOENT/],
  ['false', /^false failed without a message$/],
  ['echo s3cret', /^its output is not JSON$/],
  ['echo s3cret | cat', /^its output is not JSON; .*use sh -c$/],
  ['false $HOME', /^false failed without a message; .*use sh -c$/],
  ['tsctl-missing-program && true', /ENOENT; .*use sh -c$/],
  [`sh -c 'echo $HOME'`, /^its output is not JSON$/],
  [`echo '{"Version":2}'`, /"Version": 1/],
  [`echo '{"Version":1,"AccessKeyId":"a"}'`, /lacks/],
  [`echo '{"Version":1,"AccessKeyId":"a","SecretAccessKey":"s","Expiration":"2001"}'`, /expired/],
])('%s yields no credentials', needsPosix, async (command, message) => {
  const deps = { env: { PATH: process.env.PATH }, clock: systemClock }
  await expect(runCredentialProcess(command, deps)).rejects.toThrow(message)
})
