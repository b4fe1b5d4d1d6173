// Tests request signing against the examples in the AWS manual, under "Signature Calculations for
// the Authorization Header". The credentials are the ones from those examples.
import { expect, test } from 'vitest'
import { signedHeaders } from '../../../src/data/s3/signature.js'

const credentials = {
  accessKeyId: 'AKIAIOSFODNN7EXAMPLE',
  secretAccessKey: 'wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY',
}
const time = Date.parse('2013-05-24T00:00:00Z')

const examples = [
  {
    method: 'GET',
    place: 'test.txt',
    headers: { range: 'bytes=0-9' },
    text: '',
    signature: 'f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41',
  },
  {
    method: 'PUT',
    place: 'test%24file.text',
    text: 'Welcome to Amazon S3.',
    headers: {
      date: 'Fri, 24 May 2013 00:00:00 GMT',
      'x-amz-storage-class': 'REDUCED_REDUNDANCY',
    },
    signature: '98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd',
  },
  {
    method: 'GET',
    place: '?max-keys=2&prefix=J',
    headers: {},
    text: '',
    signature: '34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7',
  },
]

test('produces the documented signatures for the AWS examples', () => {
  for (const { method, place, headers, text, signature } of examples) {
    const url = new URL(`https://examplebucket.s3.amazonaws.com/${place}`)
    const request = { method, url, headers, body: Buffer.from(text) }
    const { authorization } = signedHeaders(request, { region: 'us-east-1', credentials, time })
    expect(authorization).toMatch(new RegExp(`Signature=${signature}$`))
  }
})
