// This module has the rule of key order that clients and the server share: keys are compared byte
// by byte, and a key precedes all longer keys that begin with it.

/** Returns the first key that is greater than `key`. */
export const keyAfter = (key: Buffer): Buffer => Buffer.concat([key, Buffer.of(0)])
