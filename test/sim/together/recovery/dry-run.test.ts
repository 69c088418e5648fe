import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { assert, expect, onTestFinished, test } from 'vitest'
import { ROUTES } from '../../../../src/api/routes.ts'
import { lookUpDriver, REGISTRIES } from '../../../../src/app/registry.ts'
import { Client } from '../../../../src/cli/client.ts'
import { NULL_CLI } from '../../../../src/cli/reference.ts'
import type { Prompts } from '../../../../src/cli/setup/dialogue.ts'
import { runSetup } from '../../../../src/cli/setup/run.ts'
import { createSocketApp } from '../../../../src/http/apps.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'
import type { Site } from '../site.ts'
import { normalize } from '../sites/traits.ts'

/** Configures what `setup` proposes: dry-run mode and a heartbeat. */
function configureDryRun({ watchdog }: Site): void {
  watchdog.mode = 'dry-run'
  watchdog.configuredMode = 'dry-run'
  watchdog.sections = { heartbeats: [{ name: 'beat', type: 'dead-mans-snitch', token: { env: 'TOKEN' } }] }
  const driver = lookUpDriver(REGISTRIES.heartbeats, 'dead-mans-snitch')
  watchdog.replace(driver, 'create', async (name) => ({ name, type: driver.type, send: async () => ({ ok: true }) }))
}

/** Returns the body that the site's watchdog sends for a GET on its socket. */
async function get({ watchdog }: Site, route: keyof typeof ROUTES): Promise<unknown> {
  assert(watchdog.daemon !== undefined)
  const deps = { daemon: watchdog.daemon, closeSignal: new AbortController().signal, onInternalError: console.error }
  return (await watchdog.inProcess(() => createSocketApp(deps).request(ROUTES[route].path))).json()
}

/** Runs `setup act` against the site's watchdog, declines its question, and returns what it printed. */
async function runSetupAct(site: Site): Promise<string> {
  const { watchdog } = site
  watchdog.replace(Client.prototype, 'call', async (route) => ({ ok: true, value: (await get(site, route)) as never }))
  const directory = mkdtempSync(join(tmpdir(), 'setup-act-'))
  onTestFinished(() => rmSync(directory, { recursive: true }))
  const config = join(directory, 'config.yaml')
  writeFileSync(config, JSON.stringify({ ...site.surroundings.configure(watchdog.home), stateDirectory: directory }))
  const lines: string[] = []
  const print = (text: string) => void lines.push(text)
  const decline = async (question: string) => {
    print(question)
    return false
  }
  const prompts = { confirm: decline, print: (_, text) => print(text) } as Prompts
  const terminal = { ...NULL_CLI.terminal, out: print, raw: print, err: print }
  const cli = { ...NULL_CLI, env: {}, terminal, globalOptions: () => ({ config }) }
  await runSetup(cli, 'act', {}, prompts, { machine: {}, networks: [] })
  return lines.join('\n')
}

test('in a power failure, dry-run says what it would have shut down and when, and shuts nothing down', async () => {
  const audience = new Audience()
  const { site, wait, stateOf } = await openSite(
    { upses: 'one', timing: 'clock', watchdog: 'guest' },
    configureDryRun,
    audience,
  )
  const shown = () => audience.screen('discord').at(-1)?.text
  site.act({ kind: 'mains-off' })
  await wait(2)
  expect(shown()).toContain('In act mode, the watchdog would not have shut anything down yet.')
  await wait(4)
  expect(shown()).toContain('In act mode, the watchdog would have shut down pve2 and pve3, beginning at 08:08.')
  expect(shown()).toContain('Shut the hosts down before the battery runs out. The watchdog will not')
  expect(audience.screen('slack').at(-1)?.text).toContain('would have shut down pve2 and pve3, beginning at 08:08.')
  await wait(11)
  expect(['pve1', 'pve2', 'pve3'].map(stateOf)).toEqual(['up', 'up', 'up'])
  site.act({ kind: 'mains-on' })
  await wait(7)
  const decision = 'would have shut down pve2, pve3 and the guests on pve1, beginning at 08:08.'
  for (const channel of ['discord', 'slack'] as const) {
    const ending = audience.screen(channel).findLast(({ text }) => text.includes('The power failure is over'))
    expect(ending?.text).toContain(`${decision} Mains power was back at 08:20.`)
  }
  expect(await runSetupAct(site)).toContain(decision)
  expect(JSON.stringify(await get(site, 'report'))).toContain(decision)
})

deepTest.each(['none', 'one'] as const)(
  'in a container on a node (UPSes: %s), `setup act` asks without "anyway" after load tests, which cut nothing',
  async (upses) => {
    const { site, wait, cuts } = await openSite(normalize({ watchdog: 'guest', upses }), configureDryRun)
    await wait(10)
    expect(await runSetupAct(site)).toMatch(/still need attention.*verify pve2 --by-load.*take action anyway\?/s)
    for (const host of ['pve2', 'pve3']) {
      void site.ask('load test', (daemon) => daemon.updates()?.startOutletTest({ host, byLoad: true }, 'owner'))
      await wait(10)
    }
    const output = await runSetupAct(site)
    expect(output).toMatch(/no reason to stay in dry-run.*status --all/)
    expect(output).toContain('Nothing is left to set up before act mode.')
    expect(output).toContain('Allow the watchdog to take action?')
    expect(cuts()).toEqual([])
  },
)
