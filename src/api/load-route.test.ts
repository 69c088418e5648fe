import { expect, test } from 'vitest'
import { loadRoute } from './load-route.ts'
import { ROUTES, type RouteName } from './routes.ts'

test('each route that is loaded by its name is the one in the table of all routes', async () => {
  for (const [name, route] of Object.entries(ROUTES)) expect(await loadRoute(name as RouteName), name).toBe(route)
})
