// Tests that the values of a gateway request do not depend on where its chunks end.
import { Readable } from 'node:stream'
import { expect, test } from 'vitest'
import { parseJson } from '../../../src/protocol/etcd/exact-json.js'
import { parseJsonValues } from '../../../src/server/http/json-values.js'

const texts = ['{"a":"}\\"\\\\"}', '[1, {"é":[]}]', ' \r\n"x y"\n', '12 ', '{}', '\ttrue']

test('a body that is cut at any offset has the same values', async () => {
  const body = Buffer.from(texts.join(''))
  for (let offset = 0; offset <= body.length; offset++) {
    const chunks = Readable.from([body.subarray(0, offset), body.subarray(offset)])
    const values = await Readable.from(parseJsonValues(chunks, 1000)).toArray()
    expect(values).toEqual(texts.map((text) => parseJson(text.trim())))
  }
})
