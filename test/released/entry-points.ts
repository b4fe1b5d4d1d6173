// entry-points.ts: every entry point of the package as one module, for public-types.ts to inspect.
export type * as client from '../../src/client/client.js'
export type * as tsctl from '../../src/index.js'
export type * as jest from '../../src/server/library/jest.js'
export type * as server from '../../src/server/library/library.js'
export type * as nodeTest from '../../src/server/library/node-test.js'
export type * as vitest from '../../src/server/library/vitest.js'
