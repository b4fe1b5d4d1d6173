// Tests how commands treat Kubernetes objects: the warning before a plan writes them, the field
// manager in `history --who`, and `managedFields` on a terminal.
import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import type { RunOptions } from '../../support/cli/run.js'
import { createTsctl } from '../../support/cli/tsctl.js'
import { suiteServer } from '../../support/servers/suite-server.js'
import { encodeDataObject, jsonObject } from '../../support/values/kubernetes-objects.js'

const server = suiteServer()

const tsctl = createTsctl({ server, env: { NO_COLOR: '1' } })
const stdoutOf = async (args: string[], options?: RunOptions) => (await tsctl(args, options)).stdout
const terminal = { columns: 200 }

describe.each([
  ['protobuf', (name: string) => encodeDataObject('ConfigMap', { name, data: {} })],
  ['JSON', (name: string) => Buffer.from(jsonObject('example.com/v1 Shop', name))],
])('a bulk write over an object in %s', (_encoding, encode) => {
  const folder = '/registry/objects'
  const dump = () => stdoutOf(['get', `${folder}/`, '--prefix', '--hex'])
  const stdin = '{"another": "text", "demo": "text"}'
  beforeEach(async () => {
    for (const prefix of [`${folder}/`, '/texts/']) await tsctl('del', prefix, '--prefix')
    await tsctl('put', `${folder}/demo`, { stdin: encode('demo') })
    await tsctl('import - --to-prefix /texts', { stdin })
  })
  afterAll(() => tsctl('del', `${folder}/`, '--prefix'))

  test.each([
    `import - --to-prefix ${folder} --yes`,
    `copy /texts ${folder} --yes`,
    `copy /texts ${folder} --move --yes`,
  ])('`%s` needs --force to replace it with text', async (line) => {
    const before = await dump()
    for (const flags of [[], ['--dry-run']]) {
      const { code, stderr } = await tsctl(line, ...flags, { stdin })
      expect([code, stderr]).toEqual([1, expect.stringMatching(/objects\/demo; .*--force/)])
    }
    expect(await dump()).toBe(before)
    expect((await tsctl(line, '--force', { stdin })).code).toBe(0)
    expect(await stdoutOf(['get', `${folder}/demo`, '--raw'])).toBe('text')
  })

  test('another object replaces it, and text replaces text', async () => {
    const newer = Buffer.concat([encode('demo'), Buffer.from(' ')])
    await tsctl('put /texts/demo', { stdin: newer })
    await tsctl('put', `${folder}/another`, 'old')
    expect(await stdoutOf(['copy', '/texts', folder])).toBe('2 written, 0 deleted\n')
    expect((await tsctl('get', `${folder}/demo`, '--raw')).stdoutBytes).toEqual(newer)
  })
})

describe('a plan that writes Kubernetes objects', () => {
  const warning = /belongs? to Kubernetes.*export --manifest/s

  test.each([
    ['rollback', (key: string) => ['rollback', key, '--deleted']],
    ['copy', (key: string) => ['copy', '/template', key]],
  ])('%s asks on a terminal, and warns in a script', async (name, commandFor) => {
    const key = `/registry/services/${name}`
    await tsctl('put /template v')
    await tsctl('put', key, 'v')
    await tsctl('del', key)
    const refused = await tsctl(commandFor(key), { terminal, stdin: 'n\n' })
    expect([refused.code, refused.stderr]).toEqual([7, expect.stringMatching(warning)])
    expect(await stdoutOf(['get', key])).toBe('')
    for (const [flags, options] of [
      [[], { terminal, stdin: 'y\n' }],
      [['--yes'], { terminal }],
      [[], {}],
    ] as const) {
      const { code, stderr } = await tsctl(commandFor(key), ...flags, options)
      expect([code, stderr]).toEqual([0, expect.stringMatching(warning)])
      expect(await stdoutOf(['del', key])).toBe('1\n')
    }
  })

  test('is recognized in an import, by its values under any prefix', async () => {
    await tsctl('put /custom/pods/n/a', jsonObject('v1 Pod', 'a'))
    const stdin = await stdoutOf(['export', '/custom'])
    await tsctl('del /custom/pods/n/a')
    const { code, stderr } = await tsctl('import -', { stdin })
    expect([code, stderr]).toEqual([0, expect.stringMatching(warning)])
  })
})

describe('managedFields', () => {
  const key = '/registry/gizmos/g'
  const entry = (manager: string, second: number, ...fields: string[]) => ({
    manager,
    operation: 'Update',
    time: `2026-01-01T00:00:0${second}Z`,
    fieldsV1: Object.fromEntries(fields.map((field) => [`f:${field}`, {}])),
  })
  let firstRevision = ''
  beforeAll(async () => {
    const deletionTimestamp = '2026-01-02T00:00:00Z'
    for (const [size, metadata] of [
      { managedFields: [entry('argo', 1, 'a', 'b')] },
      { managedFields: [entry('argo', 1, 'a', 'b'), entry('edit', 1, 'c')] },
      { managedFields: [entry('argo', 1, 'a', 'b'), entry('edit', 1, 'c', 'd')] },
      { managedFields: [entry('argo', 2, 'a', 'b'), entry('edit', 1, 'c', 'd')] },
      {
        managedFields: [entry('argo', 2, 'a', 'b'), entry('edit', 1, 'c', 'd')],
        deletionTimestamp,
      },
      { managedFields: [entry('argo', 2, 'a'), entry('edit', 1, 'c', 'd')], deletionTimestamp },
    ].entries()) {
      const value = jsonObject('example.com/v1 Gizmo', 'g', { metadata, size })
      const { header } = JSON.parse(await stdoutOf(['put', key, value, '-w', 'json']))
      firstRevision ||= String(header.revision)
    }
  })

  test('name the author only of the changes that they record', async () => {
    const lines = (await stdoutOf(['history', key, '--who', '-w', 'jsonl'])).trimEnd().split('\n')
    const managers = lines.map((line) => JSON.parse(line).who?.split(' ')[0])
    expect(managers).toEqual(['argo', 'edit', 'edit', 'argo', undefined, undefined])
  })

  test.each(['history', 'diff', 'get'])('are hidden by %s on a terminal only', async (command) => {
    const flags = { history: ['--diff'], diff: ['--from', firstRevision] }[command] ?? []
    const args = [command, key, '--decode', ...flags]
    const hidden = await stdoutOf(args, { terminal })
    expect([hidden.includes('size'), hidden.includes('managedFields')]).toEqual([true, false])
    expect(await stdoutOf([...args, '--show-managed-fields'], { terminal })).toContain(
      'managedFields',
    )
    expect(await stdoutOf(args)).toContain('managedFields')
  })
})
