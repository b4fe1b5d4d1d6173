// These tests check the declarations of docker-compose.yml. compose.scheduled.test.ts runs its
// services, and `npm run check:install` validates it against the Compose schema.
import { existsSync } from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { checkout, services } from './compose-file.js'

test('publishes ports only on loopback, and every mounted directory exists', () => {
  const all = Object.values(services)
  const published = all.flatMap(({ ports = [] }) => ports)
  expect(published).toEqual(['127.0.0.1:2379:2379'])
  const mounted = all.flatMap(({ volumes = [] }) => volumes).map((each) => each.split(':')[0] ?? '')
  expect(mounted.filter((folder) => !existsSync(path.join(checkout, folder)))).toEqual([])
})

test('no two services build the same tag', () => {
  const built = Object.entries(services).filter(([, { build }]) => build !== undefined)
  const tags = built.map(([name, { image }]) => image ?? name)
  expect(tags).toContain('tsctl')
  expect(tags).toEqual([...new Set(tags)])
})
