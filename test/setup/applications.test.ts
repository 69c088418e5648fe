import { appendFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { ENTER, type Exchange, SetupSite } from './site.ts'

const ONLY_PROXMOX = { skip: 'notifications,power,ups,ssh,pbs,page' }
const WRITE: Exchange = ['Save these changes', ENTER]

test.for([
  [true, ENTER],
  [false, []],
] as const)(
  'the first setup explains discovery, saves the answer %s and grants nothing for it',
  async ([discover, answer]) => {
    const site = await SetupSite.open()
    const options = { ...site.asRoot(), ...ONLY_PROXMOX, yes: undefined, restartGuests: false }
    const { output } = await site.setup(undefined, options, [['What should the watchdog do', answer], WRITE])
    expect(output).toMatch(/GET request.*DNS query.*port scan.*\? What should the watchdog do/s)
    expect(output).not.toContain('VM.PowerMgmt')
    expect(site.written().applications).toEqual({ discover })
  },
)

test('--yes gives no consent to discovery, and an owner chooses it later by a flag or from a list', async () => {
  const site = await SetupSite.open()
  await site.setup(undefined, { ...site.asRoot(), ...ONLY_PROXMOX }, [])
  await site.setup('proxmox', {}, [['Which of these apply', ENTER]])
  expect(site.written().applications).toBeUndefined()
  for (const discover of [true, false]) {
    await site.setup('proxmox', { watchApplications: discover }, [WRITE])
    expect(site.written().applications).toEqual({ discover })
  }
  await site.setup('proxmox', {}, [['Which of these apply', ['applications.discover']], WRITE])
  expect(site.written().applications).toEqual({ discover: true })
})

test('a configured restart needs VM.PowerMgmt, which setup then grants', async () => {
  const site = await SetupSite.open()
  const listMissing = async () =>
    (await site.check()).features.flatMap(({ wanted, missing }) => (wanted ? missing : []))
  await site.setup('proxmox', site.asRoot())
  appendFileSync(site.file, 'applications:\n  guests:\n    - { vmid: 100, restart: false }\n')
  expect(await listMissing()).toEqual([])
  appendFileSync(site.file, '    - { vmid: 101, restart: true }\n')
  expect(JSON.stringify(await listMissing())).toContain('VM.PowerMgmt')
  await site.setup('proxmox', site.asRoot())
  expect(await listMissing()).toEqual([])
})
