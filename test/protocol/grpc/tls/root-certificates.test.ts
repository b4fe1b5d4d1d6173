// Tests which lists of authorities count as having only root CAs.
import { readFileSync } from 'node:fs'
import { afterAll, expect, test } from 'vitest'
import { formatPemBlock } from '../../../../src/protocol/grpc/tls/pem.js'
import { hasOnlyRoots } from '../../../../src/protocol/grpc/tls/root-certificates.js'
import { temporaryDir } from '../../../support/disks/temporary-dir.js'
import { createIssuer } from '../../../support/network/issue-certificates.js'

const { dir: folder, removeDir } = temporaryDir()
afterAll(removeDir)

const { issue, issueAuthority } = createIssuer(folder)
const root = issueAuthority({ name: 'CA' })

test.each<[what: string, files: string[], expected: boolean]>([
  ['a root', [root], true],
  ['a root without the ID of its issuer', [issueAuthority({ omitsAuthorityKeyId: true })], true],
  ['two roots', [root, issueAuthority({ keyUsage: 'keyCertSign' })], true],
  ['nothing', [], false],
  ['a root and an intermediate CA', [root, issueAuthority({}, root)], false],
  ['a CA that an older key of its name has signed', [issueAuthority({ name: 'CA' }, root)], false],
  ['a self-signed certificate for a server', [issue({ keyUsage: 'digitalSignature' })], false],
])('a list with %s', (_what, files, expected) => {
  expect(hasOnlyRoots(files.map((file) => readFileSync(file, 'latin1')).join(''))).toBe(expected)
})

test('a truncated certificate is no root', () => {
  const body = readFileSync(root, 'latin1').replace(/-----.*-----/g, '')
  expect(hasOnlyRoots(formatPemBlock('CERTIFICATE', body.slice(0, -40)))).toBe(false)
})
