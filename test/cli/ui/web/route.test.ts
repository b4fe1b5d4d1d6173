// These tests check what a route keeps when the user goes elsewhere.
import { expect, test } from 'vitest'
import { changeRoute, type Route } from '../../../../src/cli/ui/web/route.js'

const comparing: Route = { view: 'keys', in: '/a/', key: '/a/k', from: '3', to: '4' }

test.each<[Partial<Route>, (string | undefined)[]]>([
  [{ key: '/a/other' }, [undefined, undefined]],
  [{ in: '/b/', key: undefined }, [undefined, undefined]],
  [{ at: '2' }, [undefined, undefined]],
  [{ key: '/a/k', view: 'space' }, ['3', '4']],
  [{ key: '/a/other', from: '7' }, ['7', undefined]],
])('after %j, the selection in History is %j', (changes, expected) => {
  const { from, to } = changeRoute(comparing, changes)
  expect([from, to]).toEqual(expected)
})
