// This module re-exports every entry point of the package, so that `currentTypeGraph` can inspect
// them all from one root.
export type * as client from '../../src/sdk/client/client.js'
export type * as tsctl from '../../src/sdk/index.js'
export type * as jest from '../../src/sdk/test-server/jest.js'
export type * as server from '../../src/sdk/test-server/library.js'
export type * as nodeTest from '../../src/sdk/test-server/node-test.js'
export type * as vitest from '../../src/sdk/test-server/vitest.js'
