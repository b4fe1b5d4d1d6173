// Tests the JSON gateway. The same requests go to the bundled server and to a real etcd 3.4, and
// the responses must be equal except for IDs and known version differences. Behavior that only our
// server has, such as fields unknown to 3.4, is tested separately.
import { once } from 'node:events'
import http from 'node:http'
import http2 from 'node:http2'
import { describe, expect, test } from 'vitest'
import { suiteResource } from '../../support/runner/suite-resource.js'
import { describeWithEtcd, startRealEtcd } from '../../support/servers/real-etcd.js'
import { startGateway } from './gateway-server.js'

const ours = suiteResource(() => startGateway())

interface HttpResult {
  status: number
  body: string
}

function post(endpoint: string, path: string, body: string, method = 'POST'): Promise<HttpResult> {
  return new Promise((resolve, reject) => {
    const request = http.request(`http://${endpoint}${path}`, { method }, (response) => {
      const chunks: Buffer[] = []
      response.on('data', (chunk: Buffer) => chunks.push(chunk))
      response.on('end', () => {
        const { statusCode: status = 0 } = response
        resolve({ status, body: Buffer.concat(chunks).toString() })
      })
    })
    request.on('error', reject)
    request.end(body)
  })
}

const b64 = (text: string): string => Buffer.from(text).toString('base64')

/** The requests, sent one at a time. Each server receives the whole list in this order. */
const requests: readonly (readonly [path: string, body: unknown])[] = [
  ['/v3/kv/put', { key: b64('a'), value: b64('1') }],
  ['/v3/kv/put', { key: b64('a'), value: b64('2'), prev_kv: true }],
  ['/v3/kv/put', { key: b64('a'), value: b64('3'), prevKv: true }],
  ['/v3/kv/put', { key: b64('b'), value: '', unknown: { deep: [1] } }],
  ['/v3/kv/range', { key: b64('a') }],
  ['/v3/kv/range', { key: b64('a'), range_end: b64('z'), limit: '1' }],
  ['/v3/kv/range', { key: b64('a'), rangeEnd: b64('z'), limit: 1, sort_order: 'DESCEND' }],
  ['/v3/kv/range', { key: b64('a'), range_end: b64('z'), sort_target: 3, sort_order: 2 }],
  ['/v3/kv/range', { key: b64('a'), range_end: b64('z'), count_only: true }],
  ['/v3/kv/range', { key: b64('none') }],
  ['/v3/kv/range', { key: b64('a'), revision: '2' }],
  ['/v3/kv/range', { key: b64('a'), revision: '99' }],
  ['/v3/kv/range', {}],
  ['/v3/kv/put', { value: b64('no key') }],
  ['/v3/kv/put', { key: b64('a'), lease: '12345' }],
  [
    '/v3/kv/txn',
    {
      compare: [{ key: b64('a'), target: 'VALUE', result: 'EQUAL', value: b64('3') }],
      success: [
        { request_put: { key: b64('c'), value: b64('4') } },
        { requestRange: { key: b64('a'), rangeEnd: b64('z') } },
        { request_delete_range: { key: b64('b'), prev_kv: true } },
      ],
    },
  ],
  [
    '/v3/kv/txn',
    {
      compare: [{ key: b64('a'), target: 'VERSION', result: 'GREATER', version: '9' }],
      failure: [{ request_range: { key: b64('c') } }],
    },
  ],
  ['/v3/kv/deleterange', { key: b64('a'), range_end: b64('z'), prev_kv: true }],
  ['/v3/kv/deleterange', { key: b64('a') }],
  ['/v3/lease/grant', { TTL: '60', ID: '77' }],
  ['/v3/lease/grant', { TTL: 60, ID: 77 }],
  ['/v3/kv/put', { key: b64('leased'), lease: '77' }],
  ['/v3/lease/timetolive', { ID: '77', keys: true }],
  ['/v3/kv/lease/timetolive', { ID: '78' }],
  ['/v3/lease/leases', {}],
  ['/v3/kv/lease/leases', {}],
  ['/v3/lease/keepalive', { ID: '77' }],
  ['/v3/lease/revoke', { ID: '77' }],
  ['/v3/kv/lease/revoke', { ID: '77' }],
  ['/v3/kv/compaction', { revision: '5' }],
  ['/v3/kv/compaction', { revision: '5' }],
  ['/v3/kv/range', { key: b64('a'), revision: '2' }],
  ['/v3/maintenance/alarm', {}],
  ['/v3/maintenance/defragment', {}],
  ['/v3/lock/lock', { name: b64('L'), lease: '9' }],
  ['/v3/election/leader', { name: b64('E') }],
  ['/v3/lock/unlock', {}],
  ['/v3/cluster/member/remove', { ID: '1' }],
  ['/v3beta/kv/range', { key: b64('leased') }],
]

const alarmHeader = '{"header":{"cluster_id":"1","member_id":"1","revision":"9","raft_term":"2"}}'

/** Differences between versions, each with the section of the API reference that describes it. */
const versionDifferences: readonly {
  why: string
  /** Converts the response of etcd 3.4 into the one expected from our server. */
  apply(result: HttpResult, path: string): HttpResult
}[] = [
  {
    // Section 4, JSON gateway, Errors: {"error","message","code"} up to 3.5, and {"code","message"}
    // after that.
    why: 'the shape of errors',
    apply: ({ status, body }) => {
      const { code, message, error } = JSON.parse(body)
      return error === undefined
        ? { status, body }
        : { status, body: JSON.stringify({ code, message }) }
    },
  },
  {
    // Section 4, Status map: very old gateways map 9 to 412, 8 to 403 and 4 to 408.
    why: 'the status of failed preconditions',
    apply: ({ status, body }) => ({ status: status === 412 ? 400 : status, body }),
  },
  {
    // Section 3.0, Header fill: AlarmResponse has a header since 3.5.
    why: 'the header of an alarm',
    apply: ({ status, body }, path) => ({
      status,
      body: path === '/v3/maintenance/alarm' ? alarmHeader : body,
    }),
  },
]

/**
 * Parses a body with the server-specific IDs and terms masked. Real etcd escapes nothing that we do
 * not.
 */
function parseMasked(body: string): unknown {
  const text = body.trimEnd().replaceAll(/"(cluster_id|member_id|raft_term)":"\d+"/g, '"$1":"X"')
  return text === '' ? '' : JSON.parse(text)
}

describeWithEtcd('the gateway responds like the gateway of etcd', () => {
  const etcd = suiteResource(() => startRealEtcd())
  const fresh = suiteResource(() => startGateway())

  test.each(requests.map(([path, body], at) => [at, path, JSON.stringify(body)] as const))(
    '%d: %s %s',
    async (_at, path, body) => {
      const theirs = versionDifferences.reduce(
        (result, { apply }) => apply(result, path),
        await post(etcd.endpoint, path, body),
      )
      const result = await post(fresh.endpoint, path, body)
      expect(parseMasked(result.body)).toEqual(parseMasked(theirs.body))
      expect(result.status).toBe(theirs.status)
    },
  )
})

describe('requests', () => {
  const send = (path: string, body: string, method?: string) =>
    post(ours.endpoint, path, body, method)

  test('without a body are treated as an empty message', async () => {
    const { status, body } = await send('/v3/cluster/member/list', '')
    expect(status).toBe(200)
    expect(JSON.parse(body).members).toMatchObject([
      { ID: '10276657743932975437', name: 'default' },
    ])
  })

  test.each([
    ['no JSON', '{"key":', 'the body is not JSON'],
    [
      'invalid base64 in a bytes field',
      '{"key":"%%"}',
      'invalid value for field etcdserverpb.RangeRequest.key: "%%"',
    ],
    [
      'text in a numeric field',
      '{"key":"YQ==","limit":"many"}',
      'invalid value for field etcdserverpb.RangeRequest.limit: "many"',
    ],
    [
      'a number that is too large',
      '{"key":"YQ==","limit":9223372036854775808}',
      'invalid value for field etcdserverpb.RangeRequest.limit: 9223372036854775808',
    ],
    [
      'an unknown name of an enum',
      '{"key":"YQ==","sort_order":"UP"}',
      'invalid value for field etcdserverpb.RangeRequest.sort_order: "UP"',
    ],
    ['a list for a message', '[]', 'invalid value for field etcdserverpb.RangeRequest: a list'],
  ])('with %s are rejected', async (_what, text, message) => {
    const { status, body } = await send('/v3/kv/range', text)
    expect({ status, ...JSON.parse(body) }).toEqual({ status: 400, code: 3, message })
  })

  test.each([
    ['/v3/maintenance/status', 'null', 'StatusRequest'],
    ['/v3/kv/txn', '{"compare":[null]}', 'Compare'],
  ])('to %s with %s are rejected because null is not a message', async (path, text, type) => {
    const { status, body } = await send(path, text)
    const message = `invalid value for field etcdserverpb.${type}: null`
    expect({ status, ...JSON.parse(body) }).toEqual({ status: 400, code: 3, message })
  })

  test.each([
    ['/v3/kv/none', 'POST', 404, { code: 5, message: 'Not Found' }],
    ['/v3/kv/range', 'GET', 501, { code: 12, message: 'Method Not Allowed' }],
  ])('to %s with method %s get status %d', async (path, method, status, error) => {
    const result = await send(path, '', method)
    expect({ status: result.status, ...JSON.parse(result.body) }).toEqual({ status, ...error })
  })

  test('over the size limit are rejected before they are fully read', async () => {
    const { status, body } = await send('/v3/kv/put', `{"key":"${'A'.repeat(5 * 1024 * 1024)}"}`)
    expect(status).toBe(429)
    expect(JSON.parse(body).message).toMatch(/^grpc: received message larger than max/)
  })

  test('with a huge number of items are rejected before they are converted', async () => {
    const { status, body } = await send('/v3/kv/txn', `{"success":[${'{},'.repeat(140_000)}{}]}`)
    expect([status, body]).toEqual([429, expect.stringContaining('fields and items')])
  })

  test('keep all 64 bits of a number', async () => {
    const grant = await send('/v3/lease/grant', '{"TTL":60,"ID":9007199254740993}')
    expect(JSON.parse(grant.body)).toMatchObject({ ID: '9007199254740993', TTL: '60' })
  })
})

test('the gateway accepts an auth token in the Authorization and Grpc-Metadata headers', async () => {
  await using authServer = await startGateway()
  const send = async (path: string, message: object, token?: string) => {
    const response = await fetch(`http://${authServer.endpoint}/v3/${path}`, {
      method: 'POST',
      body: JSON.stringify(message),
      ...(token !== undefined && { headers: { authorization: token } }),
    })
    return { status: response.status, ...JSON.parse(await response.text()) }
  }
  await send('auth/user/add', { name: 'root', password: 'pw' })
  await send('auth/role/add', { name: 'root' })
  await send('auth/user/grant', { user: 'root', role: 'root' })
  expect(await send('auth/enable', {})).toMatchObject({ status: 200 })
  const key = { key: b64('a') }
  expect(await send('kv/put', key)).toEqual({
    status: 400,
    code: 3,
    message: 'etcdserver: user name is empty',
  })
  expect(await send('kv/put', key, 'nonsense')).toMatchObject({ status: 401, code: 16 })
  const { token } = await send('auth/authenticate', { name: 'root', password: 'pw' })
  expect(await send('kv/put', key, token)).toMatchObject({ status: 200 })
  expect(await send('kv/put', key, `Bearer ${token}`)).toMatchObject({ status: 200 })

  // The status codes are those of etcd 3.7.
  const cases: [http.OutgoingHttpHeaders, number][] = [
    [{ 'Grpc-Metadata-Token': token }, 200],
    [{ 'grpc-metadata-authorization': token }, 200],
    [{ Token: token }, 400],
    [{ Authorization: '' }, 401],
    [{ 'Grpc-Metadata-Token': 'wrong.1', Authorization: token }, 401],
    [{ 'Grpc-Metadata-Token': token, Authorization: 'wrong.1' }, 200],
    [{ 'Grpc-Metadata-Token': [token, 'wrong.1'] }, 200],
    [{ 'Grpc-Metadata-Token': ['wrong.1', token] }, 401],
    [{ 'Grpc-Metadata-Token': 'é', Authorization: token }, 200],
  ]
  for (const [headers, status] of cases) {
    const url = `http://${authServer.endpoint}/v3/kv/range`
    const request = http.request(url, { method: 'POST', headers }).end(JSON.stringify(key))
    const [response] = (await once(request, 'response')) as [http.IncomingMessage]
    expect(response.resume().statusCode, JSON.stringify(headers)).toBe(status)
  }

  // curl uses HTTP/2 if the server has TLS.
  const session = http2.connect(`http://${authServer.endpoint}`)
  try {
    for (const [headers, status] of cases.slice(0, 6)) {
      const stream = session.request({ ':method': 'POST', ':path': '/v3/kv/range', ...headers })
      const [response] = await once(stream.end(JSON.stringify(key)).resume(), 'response')
      expect(response[':status'], JSON.stringify(headers)).toBe(status)
    }
  } finally {
    session.destroy()
  }
})

test.each([
  ['/v3/kv/range', '100-continue', [100, 200]],
  ['/v3/kv/range', '100-Continue', [100, 200]],
  ['/v3/kv/range', undefined, [200]],
  ['/v3/kv/range', 'more', [200]],
  ['/unknown', '100-continue', [404]],
])(
  'over HTTP/2, %s with `Expect: %s` gets the statuses %j',
  async (path, expectation, expected) => {
    const session = http2.connect(`http://${ours.endpoint}`)
    try {
      const headers = {
        ':method': 'POST',
        ':path': path,
        ...(expectation && { expect: expectation }),
      }
      const stream = session.request(headers).resume()
      const statuses: unknown[] = []
      stream.on('headers', (interim) => statuses.push(interim[':status']))
      const sendBody = () => stream.end(JSON.stringify({ key: b64('expected') }))
      if (/continue/i.test(expectation ?? '')) stream.once('continue', sendBody)
      else sendBody()
      const [response] = await once(stream, 'response')
      expect([...statuses, response[':status']]).toEqual(expected)
    } finally {
      session.destroy()
    }
  },
)

describe('streams', () => {
  test('a watch stays open after its only request and sends one line per change', async () => {
    const lines: string[] = []
    const request = http.request(`http://${ours.endpoint}/v3/watch`, { method: 'POST' })
    request.end(JSON.stringify({ create_request: { key: b64('watched') } }))
    const [response] = (await once(request, 'response')) as [http.IncomingMessage]
    const reader = response[Symbol.asyncIterator]()
    const line = async () => {
      while (lines.length === 0) {
        const { value } = await reader.next()
        lines.push(...String(value).trimEnd().split('\n'))
      }
      return JSON.parse(lines.shift() ?? '')
    }
    expect(await line()).toMatchObject({ result: { created: true } })
    await post(
      ours.endpoint,
      '/v3/kv/put',
      JSON.stringify({ key: b64('watched'), value: b64('v') }),
    )
    await post(ours.endpoint, '/v3/kv/deleterange', JSON.stringify({ key: b64('watched') }))
    const put = await line()
    expect(put.result.events).toMatchObject([{ kv: { key: b64('watched'), value: b64('v') } }])
    const deletion = await line()
    expect(deletion.result.events).toMatchObject([{ type: 'DELETE', kv: { key: b64('watched') } }])
    request.destroy()
  })

  test('a keep-alive stream responds once for each posted object', async () => {
    await post(ours.endpoint, '/v3/lease/grant', '{"TTL":60,"ID":5}')
    const { body } = await post(ours.endpoint, '/v3/lease/keepalive', '{"ID":5} {"ID":6}{"ID":5}')
    const ttls = body
      .trimEnd()
      .split('\n')
      .map((line) => JSON.parse(line).result)
    expect(ttls).toMatchObject([{ ID: '5', TTL: '60' }, { ID: '6' }, { ID: '5', TTL: '60' }])
  })

  test('a snapshot is sent as lines and ends with its digest', async () => {
    const { body } = await post(ours.endpoint, '/v3/maintenance/snapshot', '')
    const blobs = body
      .trimEnd()
      .split('\n')
      .map((line) => Buffer.from(JSON.parse(line).result.blob, 'base64'))
    expect(blobs.at(-1)).toHaveLength(32)
    expect(Buffer.concat(blobs).length % 512).toBe(32)
  })

  test('an error before the first message sets the HTTP status and is sent as a line', async () => {
    const { status, body } = await post(ours.endpoint, '/v3/watch', '{"create_request":[]}')
    expect(status).toBe(400)
    expect(JSON.parse(body).error).toMatchObject({ code: 3 })
  })
})

test.each([
  [63 * 1024, 200],
  [65 * 1024, 431],
])('a request with %i bytes of headers gets the status %i', async (length, status) => {
  const response = await fetch(`http://${ours.endpoint}/v3/kv/range`, {
    method: 'POST',
    headers: { cookie: 'a'.repeat(length) },
    body: JSON.stringify({ key: b64('a') }),
  })
  expect(response.status).toBe(status)
})

test('many concurrent requests cause no process warning', async ({ onTestFinished }) => {
  const warnings: string[] = []
  const recordWarning = ({ name }: Error) => void warnings.push(name)
  process.on('warning', recordWarning)
  onTestFinished(() => void process.off('warning', recordWarning))
  await using server = await startGateway()
  const body = JSON.stringify({ create_request: { key: b64('a') } })
  const openWatch = () => fetch(`http://${server.endpoint}/v3/watch`, { method: 'POST', body })
  const watches = await Promise.all(Array.from({ length: 12 }, openWatch))
  await Promise.all(watches.map((watch) => watch.body?.cancel()))
  expect([...warnings, ...server.log.filter((line) => line.includes('Warning'))]).toEqual([])
})
