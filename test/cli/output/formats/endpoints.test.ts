// The endpoint commands print a list that they assemble themselves, rather than a single etcd
// message. These tests parse the recorded JSON into rows and print it again as JSON and as fields.
// The fields that 3.7 adds to those of 3.4 are removed before comparing.
import { expect, test } from 'vitest'
import type { Result } from '../../../../src/cli/output/result.js'
import { HashKVResponse, StatusResponse } from '../../../../src/protocol/etcd/gen/rpc.js'
import { loadFormat } from '../planned.js'
import { messageFrom, nanoseconds, parseJsonExact, recordedOutput } from './recorded.js'

function resultOf(json: string): Result {
  const all = parseJsonExact(json) as Record<string, unknown>[]
  if (all.every((one) => 'endpoint' in one)) {
    const rows = all.map(({ endpoint, health, took, error = '' }) => ({
      endpoint: String(endpoint),
      health: health === true,
      tookNs: nanoseconds(String(took)),
      error: String(error),
    }))
    return { kind: 'endpointHealth', rows }
  }
  if (all.every((one) => 'Status' in one)) {
    const rows = all.map(({ Endpoint, Status }) => ({
      endpoint: String(Endpoint),
      response: messageFrom(StatusResponse, Status) as StatusResponse,
    }))
    return { kind: 'endpointStatus', rows }
  }
  const rows = all.map(({ Endpoint, HashKV }) => {
    const response = messageFrom(HashKVResponse, HashKV) as HashKVResponse
    return { endpoint: String(Endpoint), response: { ...response, hash: Number(response.hash) } }
  })
  return { kind: 'endpointHashKv', rows }
}

async function formatResult(result: Result, name: 'json' | 'fields'): Promise<string> {
  const format = await loadFormat(name, { hex: false, tableStyle: 'ascii', color: false })
  return String(format.print(result).stdout)
}

test.each([
  'endpoint/health-three/json',
  'endpoint/health-dead/json',
  'endpoint/one-down/health-json',
  'endpoint/status/json',
  'endpoint/status-three/json',
  'endpoint/hashkv/json',
])('reproduces %s byte for byte', async (name) => {
  expect(await formatResult(resultOf(recordedOutput(name)), 'json')).toBe(recordedOutput(name))
})

const addedLines =
  /^"(StorageVersion|DBSizeInUse|DBSizeQuota|DowngradeTargetVersion|DowngradeEnabled|HashRevision)" : .*\n/gm

test.each(['endpoint/status', 'endpoint/status-three', 'endpoint/hashkv'])(
  '%s: the 3.7 output contains the 3.4 fields in the same order',
  async (name) => {
    const text = await formatResult(resultOf(recordedOutput(`${name}/json`)), 'fields')
    // Since 3.7.4, the Raft term is printed only once, at the beginning.
    const expected = recordedOutput(`${name}/fields`).replace(
      /("RaftIndex" .*\n)"RaftTerm" .*\n/g,
      '$1',
    )
    expect(text.replace(addedLines, '')).toBe(expected)
    expect(text).not.toBe(recordedOutput(`${name}/fields`))
  },
)

test('the health fields match the recording, except for the duration', async () => {
  const masked = (text: string): string => text.replace(/"Took" : .*/g, '"Took" : masked')
  for (const [json, fields] of [
    ['endpoint/health-three/json', 'endpoint/health-three/fields'],
    ['endpoint/one-down/health-json', 'endpoint/one-down/health-fields'],
  ] as const) {
    const text = await formatResult(resultOf(recordedOutput(json)), 'fields')
    expect(masked(text)).toBe(masked(recordedOutput(fields)))
  }
})
