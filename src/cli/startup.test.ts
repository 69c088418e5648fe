import { execFile } from 'node:child_process'
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { healthyViews } from '../../test/faces/cluster-situation.ts'
import { FakeCluster } from '../../test/faces/fake-cluster.ts'
import { PROGRAM_FROM_SOURCE } from '../../test/faces/program.ts'
import { startTestServer, type TestServer } from '../../test/faces/serving.ts'

let served: TestServer
beforeAll(async () => {
  served = await startTestServer()
  served.daemon.watched = [new FakeCluster(healthyViews())]
})
afterAll(() => served.close())

/** Runs the launcher, and makes Node import `preload` first. */
function launch(command: string, preload: string, env: NodeJS.ProcessEnv = {}) {
  return promisify(execFile)(PROGRAM_FROM_SOURCE, ['--state-directory', served.directory, ...command.split(' ')], {
    env: { PATH: process.env.PATH, NODE_OPTIONS: `--import=${preload}`, ...env },
  })
}

async function listModules(command: string): Promise<string> {
  const list = join(served.directory, 'modules')
  rmSync(list, { force: true })
  await launch(command, import.meta.resolve('../../test/e2e/site/list-modules.ts'), { MODULE_LIST: list })
  return readFileSync(list, 'utf8')
}

test('--version loads neither the client nor a schema', async () => {
  expect(await listModules('--version')).not.toMatch(/src\/cli\/client\.ts|node_modules\/zod\//)
})

test.each([
  ['status', 'status'],
  ['events', 'events'],
  ['guests', 'cluster'],
  ['backups', 'backups'],
  ['alerts list', 'alerts'],
  ['pause --for 1h', 'power'],
  ['resume', 'power'],
])('`%s` loads its own schemas, but neither those of all routes nor the daemon', async (command, schemas) => {
  const modules = await listModules(command)
  expect(modules).toContain(`src/api/${schemas}.ts`)
  expect(modules.match(/(?:src\/(?:api\/routes|config\/schema|engine|http|store)|node_modules\/yaml)\b.*/g)).toBeNull()
})

test.each([
  ['run', true],
  ['--config a.yaml run', true],
  ['start', true],
  ['lab --no-tour', true],
  ['status', false],
])('the launcher gives `%s` the memory settings of the daemon: %s', async (command, isDaemon) => {
  const print = 'console.log(process.execArgv, process.env.MALLOC_ARENA_MAX); process.exit()'
  const { stdout } = await launch(command, `data:text/javascript,${encodeURIComponent(print)}`)
  expect([stdout.includes('--memory-saver-mode'), stdout.endsWith(' 1\n')]).toEqual([isDaemon, isDaemon])
})
