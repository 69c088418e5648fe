import { globSync, readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { describe, expect, it } from 'vitest'
import { renderInitialConfiguration } from '../../config/initial.ts'
import { formatProblems } from '../../config/problem.ts'
import { findConfigurationRisks } from '../../config/risks/risks.ts'
import { loadConfiguration } from './load.ts'

const root = join(import.meta.dirname, '../../..')
const examples = readdirSync(join(root, 'examples'))

/** The warnings that are expected because they are inherent in what an example shows. */
const MEANT: Readonly<Record<string, readonly string[]>> = {
  'deadman.yaml': ['secret-in-clear', 'api-open'],
  'ups.yaml': ['secret-in-clear'],
}

describe('examples', () => {
  it('no example gives a NAS the default probes, which need port 8006', () => {
    const files = globSync(['docs/*.md', 'examples/*.*', 'deploy/kubernetes/**/*.yaml'], { cwd: root })
    // `setup hosts` writes `node: none`, with which that port is not needed.
    const pattern = /(?<!setup hosts .*)\bnas=\d.*|name: (?:nas|truenas|synology), address(?!.*probes).*/g
    expect(files.flatMap((file) => readFileSync(join(root, file), 'utf8').match(pattern) ?? [])).toEqual([])
  })

  it.each(examples.filter((name) => name.endsWith('.yaml')))(
    'the example %s loads with only the expected warnings',
    (name) => {
      const file = join(root, 'examples', name)
      const loaded = loadConfiguration({ file, env: {} })
      if (!loaded.ok) throw new TypeError(formatProblems(loaded.problems))
      expect(findConfigurationRisks(loaded.configuration).map(({ code }) => code)).toEqual(MEANT[name] ?? [])
      expect(readFileSync(file, 'utf8')).toMatch(
        /^# yaml-language-server: \$schema=\.\/proxmox-watchdog\.schema\.json\n/,
      )
    },
  )

  it('environment.env can be loaded', () => {
    const text = readFileSync(join(root, 'examples/environment.env'), 'utf8')
    const env = Object.fromEntries([...text.matchAll(/^([A-Z_]+)=(.*)$/gm)].map(([, name, value]) => [name, value]))
    const loaded = loadConfiguration({ env })
    if (!loaded.ok) throw new TypeError(formatProblems(loaded.problems))
    expect(loaded.configuration).toMatchObject({ mode: 'act', rounds: { intervalMs: 30_000 }, http: { port: 8000 } })
    expect(loaded.configuration.hosts.map(({ name, levels }) => `${name} ${levels[0]?.[0]?.outlet}`)).toEqual([
      'pve1 0',
      'pve2 1',
      'pve3 2',
      'pve4 5',
    ])
  })

  it('original-lab.yaml never cycles the NAS', () => {
    const loaded = loadConfiguration({ file: join(root, 'examples/original-lab.yaml'), env: {} })
    if (!loaded.ok) throw new TypeError(formatProblems(loaded.problems))
    const { hosts, powerDevices } = loaded.configuration
    expect(hosts.find(({ name }) => name === 'nas')?.levels).toEqual([])
    expect(powerDevices[0]?.outlets.find(({ outlet }) => outlet === '4')).toMatchObject({
      label: 'NAS',
      protected: true,
    })
  })
})

describe('what the manual says to add to the file that `init` writes', () => {
  it.each([
    ['proxmox.md', 'Set it up'],
    ['alerting-details.md', 'A channel without `setup`'],
  ])('the snippet in %s, section %s, can be added to the file that `init` writes', (page, title) => {
    const section = readFileSync(join(root, 'docs', page), 'utf8').split(`\n## ${title}\n`)[1] ?? ''
    const [, shown = 'missing'] = /```yaml\n(.*?)```/s.exec(section) ?? []
    const added = shown.replace('AB:CD:...', Array(32).fill('AB').join(':'))
    const outlets = [{ outlet: '0', host: 'pve1' }]
    const device = { name: 'strip', driver: 'kasa', section: [{ key: 'address', value: '192.168.1.205' }], outlets }
    const written = renderInitialConfiguration({ devices: [device], addresses: { pve1: '192.168.1.105' } })
    const loaded = loadConfiguration({ file: 'config.yaml', text: `${written}\n${added}`, env: {} })
    expect(loaded.ok ? '' : formatProblems(loaded.problems)).toBe('')
  })
})
