// Tests parsing the source specifications that --from and --to accept.
import { expect, test } from 'vitest'
import {
  parseSourceSpec,
  type SourceSpec,
} from '../../../../src/data/keyspace/sources/source-spec.js'
import { InvalidDataError } from '../../../../src/platform/operating-error.js'

const validSpecs: readonly [string, SourceSpec][] = [
  ['1800', { kind: 'cluster', revision: 1800 }],
  ['backup.db', { kind: 'path', path: 'backup.db' }],
  ['backup.db@1800', { kind: 'path', path: 'backup.db', revision: 1800 }],
  ['./1800', { kind: 'path', path: './1800' }],
  ['./dir/', { kind: 'path', path: './dir/' }],
  ['me@home.db', { kind: 'path', path: 'me@home.db' }],
  ['C:\\backups\\a.db', { kind: 'path', path: 'C:\\backups\\a.db' }],
  ['/backup/prod@14:05', { kind: 'path', path: '/backup/prod', time: '14:05' }],
  ['prod@2026-12-23 14:05', { kind: 'path', path: 'prod', time: '2026-12-23 14:05' }],
  ['s3://b1/prod@14:05', { kind: 'path', path: 's3://b1/prod', time: '14:05' }],
  ['s3://b1/pre@fix', { kind: 'path', path: 's3://b1/pre@fix' }],
  ['s3://b1/pre@fix@1800', { kind: 'path', path: 's3://b1/pre@fix', revision: 1800 }],
  ['S3://b1@20m', { kind: 'path', path: 'S3://b1', time: '20m' }],
  ['prod@h1', { kind: 'path', path: 'prod', history: 1 }],
  ['prod@h12:1423', { kind: 'path', path: 'prod', history: 12, revision: 1423 }],
  ['@h1:1423', { kind: 'cluster', history: 1, revision: 1423 }],
  ['@20m', { kind: 'cluster', time: '20m' }],
  ['14:05', { kind: 'path', path: '14:05' }],
  ['prod@yesterday', { kind: 'path', path: 'prod', time: 'yesterday' }],
  ['@1800', { kind: 'cluster', revision: 1800 }],
  ['http://a:1@2d', { kind: 'cluster', endpoints: ['http://a:1'], time: '2d' }],
  ['me@10.0.0.7:2379', { kind: 'cluster', endpoints: ['me@10.0.0.7:2379'] }],
  ['https://10.0.0.7:2379', { kind: 'cluster', endpoints: ['https://10.0.0.7:2379'] }],
  [
    'http://a:1,http://b:1@7',
    { kind: 'cluster', endpoints: ['http://a:1', 'http://b:1'], revision: 7 },
  ],
  ['10.0.0.7:2379', { kind: 'cluster', endpoints: ['10.0.0.7:2379'] }],
  ['[::1]:2379', { kind: 'cluster', endpoints: ['[::1]:2379'] }],
  ['unix:///run/etcd.sock', { kind: 'cluster', endpoints: ['unix:///run/etcd.sock'] }],
]

test.each(validSpecs)('parses %s', (spec, expected) => {
  expect(parseSourceSpec(spec)).toEqual(expected)
})

const invalidSpecs = [
  ...['', '0', '-5', 'backup.db@0', '99999999999999999999', 's3://', 's3://@14:05', 's3://b?x/y'],
  'https://b1.s3.eu-west-1.amazonaws.com/prod',
]

test.each(invalidSpecs)('rejects %j', (spec) => {
  expect(() => parseSourceSpec(spec)).toThrow(InvalidDataError)
})
