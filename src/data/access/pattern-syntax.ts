// This module recognizes a key or prefix that was written as a pattern or a list. etcd takes it
// literally, so a permission with it matches no key that its author has meant.

export const describeWildcard = (key: string): string | undefined =>
  key.endsWith('*') ? 'a final * is a part of the key, not a wildcard' : undefined

/** The commas of a distinguished name, such as `cn=ann,dc=example`, are no list. */
export const describeKeyList = (key: string): string | undefined =>
  key.includes(',') && !key.includes('=')
    ? 'a comma is a part of the key, not a separator; each key needs its own permission'
    : undefined
