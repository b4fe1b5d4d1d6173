// This helper gives a test file one server, and runs lines on the values that the file stores.
import { afterAll, beforeAll, expect, test } from 'vitest'
import { Etcd } from '../../../../src/sdk/client/client.js'
import { run } from '../../../support/cli/run.js'
import { type EmbeddedServer, startEmbedded } from '../../../support/servers/embedded.js'

/** A line, and its exit code, its rows and its messages. A text is the whole result. */
export type Case = readonly [line: string, expected: string | RegExp]

/** Splits a line as a shell does, if it has only spaces and single quotes. */
const splitLine = (line: string): string[] =>
  (line.match(/(?:'[^']*'|\\'|[^ '])+/g) ?? []).map((arg) =>
    arg.replace(/'([^']*)'|\\(')/g, '$1$2'),
  )

/** Stores a text as it is, and any other value as JSON. */
export function withStoredValues(values: Readonly<Record<string, unknown>>) {
  let server: EmbeddedServer
  let etcd: Etcd
  const store = () =>
    Promise.all(
      Object.entries(values).map(([key, it]) =>
        etcd.put(key, typeof it === 'string' ? it : JSON.stringify(it)),
      ),
    )
  beforeAll(async () => {
    server = await startEmbedded({ storage: 'memory' })
    etcd = new Etcd(server.endpoint)
    await store()
  })
  afterAll(async () => {
    await etcd.close()
    await server[Symbol.asyncDispose]()
  })

  async function resultOf(line: string): Promise<string> {
    const args = [...splitLine(line), '--endpoints', server.endpoint, '--command-timeout=60s']
    const { code, stdout, stderr } = await run(args, { connection: 'real' })
    const rows = `${stdout}`.trimEnd().replaceAll('\n', ' ')
    return [code, rows, stderr.trim()].filter((it) => it !== '').join(' | ')
  }

  const check = (cases: readonly Case[]): void =>
    test.each(cases)('%s', async (line, expected) => {
      const result = await resultOf(line)
      if (typeof expected === 'string') expect(result).toBe(expected)
      else expect(result).toMatch(expected)
    })
  return { resultOf, check, store }
}
