// This module selects the cells that test logins. All combinations would take hours, so it covers
// pairs, and a seed decides how they are combined.

import type { Program } from '../../support/servers/cluster.js'
import { seededRandom } from '../../support/values/seeded-random.js'
import { isRefused, mustWork, withoutLogin } from './cells.js'
import { canUseRoute, logins, noLogin, sources } from './logins.js'
import { allRoutes, direct } from './routes.js'
import type { Scenario } from './scenario.js'
import { scenarios } from './table.js'
import type { Setting } from './trial.js'

export interface Cell {
  readonly scenario: Scenario
  readonly setting: Setting
}

const servers: readonly Program[] = ['tsctl', 'etcd']

/**
 * Returns every scenario with every login, on a route that does not refuse it. Each scenario has
 * half of its logins on each server, and each server has every login with every route and every
 * source. Each refusal is also tested with one of the logins.
 */
export function selectLoginCells(seed: number): Cell[] {
  const below = seededRandom(seed)

  function shuffle<T>(items: readonly T[]): T[] {
    const rest = [...items]
    return items.flatMap(() => rest.splice(below(rest.length), 1))
  }

  /** Returns a function that takes the first acceptable item, and moves it to the end. */
  function rotate<T>(items: readonly T[]): (accepts?: (item: T) => boolean) => T {
    const queue = shuffle(items)
    return (accepts = () => true) => {
      const item = queue.find(accepts)
      if (item === undefined) throw new Error('no item is acceptable')
      queue.push(...queue.splice(queue.indexOf(item), 1))
      return item
    }
  }

  const cells: Cell[] = []
  const nextSource = rotate(sources)
  const add = (scenario: Scenario, setting: Omit<Setting, 'source'>) =>
    cells.push({ scenario, setting: { ...setting, source: nextSource() } })

  // These cells cost nothing, because all others are compared with them.
  for (const server of servers) {
    const setting = { server, route: direct, ...withoutLogin }
    cells.push(...scenarios.map((scenario) => ({ scenario, setting })))
  }

  // The other files of this folder have these cells on both servers, but only with flags.
  const nextServer = rotate(servers)
  const nextScenario = rotate(scenarios)
  for (const route of allRoutes) {
    const setting = { server: nextServer(), route, login: noLogin }
    add(
      nextScenario((it) => !it.isSlow && mustWork(it, setting)),
      setting,
    )
  }

  const order = shuffle(scenarios)
  for (const [loginIndex, login] of shuffle(logins).entries()) {
    for (const [serverIndex, server] of servers.entries()) {
      const nextRoute = rotate(allRoutes)
      const share = order.filter((_, at) => (at + loginIndex) % servers.length === serverIndex)
      for (const scenario of shuffle(share)) {
        const route = nextRoute((it) => mustWork(scenario, { server, route: it, login }))
        add(scenario, { server, route, login })
      }
    }
  }

  const settings = servers.flatMap((server) =>
    logins.flatMap((login) =>
      allRoutes
        .filter((route) => canUseRoute(login, route))
        .map((route) => ({ server, route, login })),
    ),
  )
  for (const scenario of scenarios) {
    const refusing = settings.filter((setting) => isRefused(scenario, setting))
    for (const setting of shuffle(refusing).slice(0, 1)) add(scenario, setting)
  }
  return cells
}
