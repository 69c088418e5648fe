import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import { EPHEMERAL_PORTS, reserveSubnet } from '../../../test/support/lab/network.ts'
import { formatProblems } from '../../config/problem.ts'
import { LAB_CREDENTIALS, startLab } from '../../lab/servers/index.ts'
import { STRIP_KINDS } from '../../lab/servers/switches/kinds.ts'
import { singleNodeLab } from '../../lab/world/cluster/home-cluster.ts'
import { homeLab } from '../../lab/world/index.ts'
import { loadConfiguration } from '../configuration/load.ts'
import { lookUpDriver, REGISTRIES } from '../registry.ts'
import { ConfigurationDraft } from '../setup/draft.ts'
import { OCCASIONS, proposeSettings } from '../setup/proposals.ts'
import { renderLabConfiguration } from './lab-configuration.ts'
import { labPaths } from './lab-directory.ts'
import { buildTourLab } from './tour.ts'

test.for([...STRIP_KINDS])(
  'with --strip %s, the lab configuration maps each node to its own outlet',
  async ([, kind], context) => {
    const directory = mkdtempSync(join(tmpdir(), 'watchdog-strip-'))
    context.onTestFinished(() => rmSync(directory, { recursive: true }))
    const lab = await startLab({
      ...kind.options,
      spec: homeLab(),
      network: await reserveSubnet(),
      ports: EPHEMERAL_PORTS,
    })
    context.onTestFinished(() => lab.stop())
    const paths = labPaths(directory)
    writeFileSync(paths.password, LAB_CREDENTIALS.password)
    const loaded = loadConfiguration({ file: 'lab.yaml', text: renderLabConfiguration(lab, paths, 8000, 1), env: {} })
    if (!loaded.ok) throw new Error(formatProblems(loaded.problems))
    const { hosts, powerDevices } = loaded.configuration

    const aliases = new Map<string, string | undefined>()
    for (const { name, driver, settings } of powerDevices) {
      const device = await lookUpDriver(REGISTRIES.drivers, driver).create(name, {
        ...(settings as object),
        timeout: 60_000,
      })
      const seen = await device.identify(context.signal).finally(() => device.close())
      for (const { outlet, alias } of seen.ok ? seen.value.outlets : []) aliases.set(`${name}/${outlet}`, alias)
    }
    const mapped = hosts
      .flatMap(({ levels }) => levels.flat())
      .map(({ device, outlet }) => aliases.get(`${device}/${outlet}`))
    expect(mapped).toEqual(['pve1', 'pve2', 'pve3', 'pve4'])
  },
)

const LABS = [
  ['the cluster', buildTourLab, 'none'],
  ['the single node', singleNodeLab, 110],
] as const

test.for(LABS)('setup has nothing more to propose for %s of the lab', async ([, buildSpec, runsIn], context) => {
  const lab = await startLab({ spec: buildSpec(), network: await reserveSubnet(), ports: EPHEMERAL_PORTS })
  context.onTestFinished(() => lab.stop())
  const text = renderLabConfiguration(lab, labPaths('/lab'), 8000, 1)
  const draft = new ConfigurationDraft(text)
  for (const occasion of OCCASIONS) proposeSettings(draft, occasion, {})
  expect(draft.text()).toBe(text)
  expect(draft.get(['runsIn'])).toBe(runsIn)
})

test.for(LABS)(
  '%s of the lab has no address that the watchdog would probe or wake beyond loopback',
  ([, buildSpec]) => {
    const clusters = buildSpec().clusters ?? []
    expect(clusters.flatMap(({ guests = [] }) => guests.flatMap(({ addresses = [] }) => addresses))).toEqual([])
    expect(clusters.flatMap(({ nodes = [] }) => nodes.flatMap(({ wakeAddress }) => wakeAddress ?? []))).toEqual([])
  },
)
