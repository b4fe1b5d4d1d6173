// These tests give both runtimes damaged TLS files, which the executable checks by other means than
// Node. Each file is refused before a request is sent, whatever the endpoint.
import { createPrivateKey } from 'node:crypto'
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { afterAll, expect, test } from 'vitest'
import { RangeResponse } from '../../../src/protocol/etcd/gen/rpc.js'
import { decodePemBlock, formatPemBlock } from '../../../src/protocol/grpc/tls/pem.js'
import { temporaryDir } from '../../support/disks/temporary-dir.js'
import { serve } from '../../support/grpc/harness.js'
import { createIssuer, type Template } from '../../support/network/issue-certificates.js'
import { needsBash } from '../../support/programs/system-programs.js'
import { needsExecutable, onEachRuntime, runScript } from './runtimes.js'

const { dir: folder, removeDir } = temporaryDir()
afterAll(removeDir)

const { issue, issueAuthority } = createIssuer(folder)
const rootFile = issueAuthority()
const read = (file: string): string => readFileSync(file, 'latin1')

function issuePair(template: Template) {
  const file = issue(template, rootFile)
  return { cert: read(file), key: read(`${file}.key`) }
}

const root = read(rootFile)
const server = issuePair({ altName: 'IP:127.0.0.1' })
const client = issuePair({})

/** Gives a date the type of a byte string, and keeps the outer structure. */
function damage(pem: string): string {
  const der = decodePemBlock(pem)
  const utcTimeHeader = Buffer.from([0x17, 13])
  der[der.indexOf(utcTimeHeader)] = 0x04
  return formatPemBlock('CERTIFICATE', der.toString('base64'))
}

const encryptedKey = createPrivateKey(client.key)
  .export({ type: 'pkcs8', format: 'pem', cipher: 'aes-128-cbc', passphrase: 'secret' })
  .toString()

type Files = Partial<Record<'cacert' | 'cert' | 'key', string>>

/** Runs a read with the full CLI on an https and an http endpoint, and on `otherUrl`. */
async function readWith(files: Files, otherUrl = '') {
  let requestCount = 0
  const handle = async () => {
    requestCount++
    return RangeResponse.encode(RangeResponse.fromPartial({})).finish()
  }
  const handlers = { '/etcdserverpb.KV/Range': { kind: 'unary', handle } } as const
  const secure = await serve(handlers, { at: { host: '127.0.0.1', port: 0, tls: server } })
  const plain = await serve(handlers)
  const own = mkdtempSync(path.join(folder, 'case-'))
  // A flag would be refused beside the http endpoint.
  const variables = Object.entries({ cacert: root, ...client, ...files }).map(([name, text]) => {
    writeFileSync(path.join(own, name), text)
    return `ETCDCTL_${name.toUpperCase()}='${path.join(own, name)}'`
  })
  const script = `
    for url in https://127.0.0.1:${secure.port} http://127.0.0.1:${plain.port} ${otherUrl}; do
      ${variables.join(' ')} tsctl get k --prefix --endpoints=$url 2>error
      echo "$? $(tail -1 error)"
    done`
  return onEachRuntime(async (runtime) => {
    requestCount = 0
    const { stdout } = await runScript(runtime, script)
    return { stdout, requestCount }
  })
}

const malformed = 'x509: malformed certificate'
const mismatch = 'tls: private key does not match public key'

test.each<[what: string, files: Files, message: string]>([
  ['a damaged CA', { cacert: damage(root) }, malformed],
  ['a bundle with one damaged CA', { cacert: root + damage(root) + root }, malformed],
  ['a damaged certificate', { cert: damage(client.cert) }, malformed],
  ['a damaged certificate in the chain', { cert: client.cert + damage(root) }, malformed],
  ['the key of another certificate', { key: server.key }, mismatch],
  ['a key of another type', { key: issuePair({ key: 'ed25519' }).key }, mismatch],
  ['an encrypted key', { key: encryptedKey }, 'tls: failed to parse private key'],
])('refuses %s', needsBash, async (_what, files, message) => {
  const stdout = `128 Error: ${message}\n`.repeat(3)
  expect(await readWith(files, 'unixs://absent')).toEqual({ stdout, requestCount: 0 })
})

test.each<[what: string, files: Files]>([
  ['a bundle and a chain', { cacert: read(issueAuthority()) + root, cert: client.cert + root }],
  ['one file with the certificate and the key', { cert: client.cert + client.key }],
])('accepts %s', needsBash, async (_what, files) => {
  expect(await readWith(files)).toEqual({ stdout: '0 \n0 \n', requestCount: 2 })
})

// Node accepts such a certificate. Bun's sockets do so only in a chain, after the first one.
test('the executable refuses bytes after a certificate of the chain', needsExecutable, async () => {
  const padded = Buffer.concat([decodePemBlock(root), Buffer.of(1, 2, 3)])
  const file = path.join(folder, 'padded')
  writeFileSync(file, client.cert + formatPemBlock('CERTIFICATE', padded.toString('base64')))
  writeFileSync(`${file}.key`, client.key)
  const flags = `--endpoints=unixs://absent --cert='${file}' --key='${file}.key'`
  const { code, stderr } = await runScript('executable', `tsctl get k --prefix ${flags}`)
  expect([code, stderr]).toEqual([128, expect.stringContaining(malformed)])
})
