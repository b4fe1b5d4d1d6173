// Tests that the commands and the UIs read Kubernetes objects in compression frames, and that the
// stored bytes stay as they are.
import path from 'node:path'
import { beforeAll, expect, test } from 'vitest'
import { createValueDecoder } from '../../src/cli/output/text/decode.js'
import { previewValue } from '../../src/cli/ui/model/keys/preview.js'
import { diffValues } from '../../src/cli/ui/model/keys/value.js'
import { deflatedFrame, frame, withFlippedBit } from '../data/kubernetes/compressed.js'
import { createTsctl } from '../support/cli/tsctl.js'
import { withContexts } from '../support/cli/with-contexts.js'
import { suiteServer } from '../support/servers/suite-server.js'
import { encodeDataObject, jsonObject } from '../support/values/kubernetes-objects.js'

const configMap = (name: string, color = 'green'): Buffer =>
  encodeDataObject('ConfigMap', { name, data: { color } })

const widget = Buffer.from(jsonObject('example.com/v1 Widget', 'w', { spec: { color: 'green' } }))
const folder = '/registry/configmaps/shop'
const values = {
  [`${folder}/deflated`]: deflatedFrame(configMap('deflated')),
  [`${folder}/verbatim`]: frame(0, configMap('verbatim')),
  '/registry/example.com/widgets/w': deflatedFrame(widget),
  '/registry/configmaps/other/damaged': withFlippedBit(deflatedFrame(configMap('damaged')), 12),
  '/registry/configmaps/other/newer': frame(7, configMap('newer')),
}

const server = suiteServer()
const tsctl = createTsctl({ server })

beforeAll(async () => {
  await tsctl(`put ${folder}/deflated`, { stdin: deflatedFrame(configMap('deflated', 'red')) })
  for (const [key, stdin] of Object.entries(values)) await tsctl(`put ${key}`, { stdin })
})

test.each([
  [`get ${folder}/ --prefix --decode`, /name: deflated.*name: verbatim/s],
  ['get /registry/example.com/widgets/w --decode', /"color": "green"/],
  [`get ${folder}/deflated --columns value.data.color`, /^green\n$/],
  ['get /registry/configmaps/other/damaged --decode', /frame is damaged: the checksum/],
  ['get /registry/configmaps/other/newer --decode', /compressed with algorithm 7/],
  ['get /registry/configmaps/other/newer --columns value.kind', /is unreadable \(it is compressed/],
  ['find /registry --decode --text green', /deflated.*verbatim.*widgets.*2 values are/s],
  [`diff ${folder}/deflated --from 2 --decode`, /data.color: "?red"? -> "?green/],
  [`history ${folder}/deflated --diff --decode`, /data.color: "?red"? -> "?green/],
  ['export --manifest -n shop', /name: deflated.*name: verbatim/s],
  ['export --manifest -n other', /damaged: its compression frame is.*newer: it is compressed/s],
  [`edit ${folder}/deflated`, /kubectl edit configmap deflated --namespace shop/],
])('%s', async (line, expected) => {
  expect((await tsctl(line, { env: { EDITOR: 'false' } })).shown).toMatch(expected)
})

test('doctor advises deleting a damaged object, but not one of a newer Kubernetes', async () => {
  const { stdout } = await tsctl(`doctor --from ${server.endpoint} -w jsonl`)
  const rows = stdout.trim().split('\n')
  expect(rows.map((row) => JSON.parse(row))).toMatchObject([
    { problem: 'malformedObject', seen: expect.stringMatching(/: \S+\/damaged \(.*checksum.*\)$/) },
    { result: 'ok', seen: expect.stringMatching(/compression algorithm .*\/newer$/) },
    { result: 'ok', seen: '1 type, none in a removed API version' },
  ])
})

test('raw output and an export keep the stored bytes', async () => {
  using scratch = await withContexts()
  const file = path.join(scratch.folder, 'export')
  await tsctl(`export /registry --to-dir ${file}`)
  await tsctl(`import ${file} --to-prefix /copy`)
  for (const [key, value] of Object.entries(values)) {
    for (const name of [key, key.replace('/registry', '/copy')])
      expect((await tsctl(`get ${name} --print-value-only`)).stdoutBytes.subarray(0, -1)).toEqual(
        value,
      )
  }
})

test('the UIs show the type and the changes of an object, and hide a Secret', async () => {
  const key = Buffer.from('/other-root/a')
  const secret = deflatedFrame(encodeDataObject('Secret', { name: 'a', data: { pin: '1234' } }))
  expect([...Object.values(values), secret].map((it) => previewValue(key, it).text)).toEqual([
    ...['v1 ConfigMap', 'v1 ConfigMap', `${widget}`],
    ...Array(2).fill('compressed by Kubernetes, unreadable'),
    'secret',
  ])
  const before = deflatedFrame(configMap('a', 'red'))
  const diffTo = (after: Buffer) => diffValues({ key, before, after }, createValueDecoder())
  expect(JSON.stringify(await diffTo(deflatedFrame(configMap('a'))))).toContain('color: green')
  expect(await diffTo(secret)).toEqual([])
})
