// Runs every scenario with every login, on the bundled server and on the etcd on the PATH.
import { describe } from 'vitest'
import { ignoreStalls } from '../../support/clocks/stalls.js'
import { allOrSample } from '../../support/runner/sample.js'
import type { Program } from '../../support/servers/cluster.js'
import { describeWithEtcd } from '../../support/servers/real-etcd.js'
import { testCell } from './cells.js'
import { selectLoginCells } from './login-cells.js'

ignoreStalls()

const cells = selectLoginCells(Number(process.env.SEED ?? 1))

function testCellsOf(server: Program): void {
  const ownCells = cells.filter(({ setting }) => setting.server === server)
  for (const { scenario, setting } of allOrSample(ownCells)) testCell(scenario, setting)
}

describe('on the bundled server', () => testCellsOf('tsctl'))
describeWithEtcd('on etcd', () => testCellsOf('etcd'))
