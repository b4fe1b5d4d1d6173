// Tests the requests of `alarm disarm`.
import { describe, expect, test } from 'vitest'
import * as rpc from '../../../src/protocol/etcd/gen/rpc.js'
import { run } from '../../support/cli/run.js'

describe('alarm disarm', () => {
  test('disarms each active alarm with a separate request', async () => {
    const raised = [
      { memberID: '8439526027888870300', alarm: 1 as const },
      { memberID: '5', alarm: 2 as const },
    ]
    const requests: unknown[] = []
    const alarm = async (request: { action: number }) => {
      requests.push(request)
      const list = request.action === 0 ? raised : [request]
      return rpc.AlarmResponse.fromPartial({ alarms: list as typeof raised })
    }
    const result = await run(['alarm', 'disarm'], {
      connection: () => ({ maintenance: { alarm } }),
    })
    expect(requests).toEqual([
      { action: 0 },
      { action: 2, memberID: '8439526027888870300', alarm: 1 },
      { action: 2, memberID: '5', alarm: 2 },
    ])
    expect(`${result.stdout}`).toBe(
      'memberID:8439526027888870300 alarm:NOSPACE\nmemberID:5 alarm:CORRUPT\n',
    )
  })
})
