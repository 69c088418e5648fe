import { describe, expect, it } from 'vitest'
import type { NightOptions, PowerNight } from '../../../../test/sim/power/power-night.ts'
import { haTwo, night, three } from '../../../../test/sim/power/story.ts'
import { toPlanJson } from '../../risk-catalog/outputs.ts'
import type { PowerPlanCluster } from '../../state/features/ups-observation.ts'
import type { UpsPolicy } from '../../state/ups-policy.ts'
import { summarizeReturn } from '../../ups/return-risks.ts'
import { listPlanRisks } from '../../ups/risks.ts'

const risksOf = (site: PowerNight) => listPlanRisks(site.state, site.policy.ups as UpsPolicy).map(toPlanJson)
const of = (options: Partial<NightOptions>) => risksOf(night(options))
const codes = (options: Partial<NightOptions>) => of(options).map(({ code, subject }) => `${code} ${subject}`)

describe('risks of the power failure plan', () => {
  it('a plan that can be carried out in full has no risks', () => {
    expect(codes({ world: three })).toEqual([])
    expect(codes({ world: haTwo })).toEqual([])
  })

  it('an HA that stays armed is a risk only if a stage costs quorum', () => {
    const [risk] = of({ world: { ...haTwo, haMethod: 'none' } })
    expect(risk).toMatchObject({ code: 'ha-stays-armed', subject: 'main', grave: true })
    expect(risk?.sentence).toBe(
      'Cluster main would lose quorum without pve2 in stage secondaries (1 of 2 required votes), and HA cannot be disarmed: Sys.Console is missing. That stage will be delayed until the last one, so all nodes will shut down together. Allow the watchdog to disarm HA. Run `proxmox-watchdog proxmox check` to see what is missing.',
    )
    expect(codes({ world: { ...haTwo, haMethod: 'none', qdevice: true } })).toEqual([])
    const all = [{ name: 'all', afterMs: 60_000, shedTags: [], hosts: ['pve1', 'pve2'] }]
    expect(codes({ world: { ...haTwo, haMethod: 'none' }, ups: { stages: all } })).toEqual([])
  })

  it('a missing API privilege is reported as a risk', () => {
    const site = night()
    const lacks = [{ for: 'nodes', sentence: 'the API token lacks Sys.PowerMgmt on /nodes' }] as const
    site.deliver({ kind: 'power-site', site: { ...(site.state.powerSites.main as PowerPlanCluster), lacks } })
    expect(risksOf(site)).toEqual([
      {
        code: 'no-access',
        subject: 'main',
        grave: true,
        sentence:
          'If the power of cluster main fails, no node can be shut down through the API (the API token lacks Sys.PowerMgmt on /nodes). Run `sudo proxmox-watchdog proxmox role`.',
      },
    ])
  })

  it('a host that cannot be shut down or started is reported as a risk', () => {
    expect(codes({ fed: { pve2: { shutdownBy: [] } } })).toEqual(['no-way-down pve2'])
    expect(codes({ fed: { pve2: { startBy: ['firmware'] }, pve3: { startBy: [] } } })).toEqual([
      'no-way-up pve2',
      'no-way-up pve3',
    ])
    const hosts = ['pve1', 'pve3']
    const stages = [{ name: 'some', afterMs: 60_000, shedTags: [], hosts }]
    expect(codes({ ups: { stages }, fed: { pve2: { shutdownBy: [], startBy: [] } } })).toEqual([])
  })

  it('a host is at risk if no node would be running to wake it, or Proxmox lacks its MAC address', () => {
    const wake = { startBy: ['firmware', 'wake'] } as const
    const mac = 'bc:24:11:00:00:01'
    const all = { pve1: wake, pve2: wake, pve3: wake }
    // pve1 starts first, while every other node is down. Once up, it could wake the others.
    expect(codes({ fed: all })).toEqual(['no-way-up pve1', 'no-way-up pve2', 'no-way-up pve3'])
    expect(codes({ fed: { ...all, pve1: { ...wake, mac } } })).toEqual([])
    expect(codes({ fed: { pve2: wake, pve3: wake } })).toEqual([])
    const [first] = of({ fed: all })
    expect(first?.sentence).toBe(
      'A power failure may leave a host off: pve1 cannot be started by Wake-on-LAN: no other node in its cluster would be running to send the packet. Give it an outlet with `proxmox-watchdog setup power`, or a MAC address with `proxmox-watchdog setup ups --ups-wake HOST=MAC`.',
    )
    // A node that stays up can wake all others, and so can the one that runs the watchdog.
    const stages = [{ name: 'some', afterMs: 60_000, shedTags: [], hosts: ['pve1', 'pve2'] }]
    expect(codes({ fed: all, ups: { stages } })).toEqual([])
    expect(codes({ fed: all, runsHere: 'pve1' })).toEqual(['carries-us pve1'])

    const site = night({ fed: { pve2: wake } })
    const main = site.state.powerSites.main as PowerPlanCluster
    const nodes = main.nodes.map((node) => ({ ...node, wakeable: false }))
    site.deliver({ kind: 'power-site', site: { ...main, nodes } })
    expect(risksOf(site)).toMatchObject([{ code: 'no-way-up', subject: 'pve2', grave: true }])
    expect(risksOf(site)[0]?.sentence).toContain('Proxmox does not know its MAC address')
  })

  it('a plan that shuts down the watchdog’s own host is reported as a minor risk', () => {
    expect(of({ runsHere: 'pve1' })).toMatchObject([{ code: 'carries-us', subject: 'pve1', grave: false }])
  })

  it('a battery that is too small for the whole shutdown is reported as a risk', () => {
    expect(codes({ world: { ...three, batteryS: 600 } })).toEqual(['too-short rack'])
  })
})

describe('whether the site comes back by itself', () => {
  const outlookOf = (options: Partial<NightOptions>) => summarizeReturn(night(options).state)

  it('a watchdog outside the site starts it, unless nothing can start a host', () => {
    expect(outlookOf({})?.byItself).toBe(true)
    expect(outlookOf({ fed: { pve2: { startBy: ['firmware'] } } })).toMatchObject({
      byItself: false,
      sentences: [
        expect.any(String),
        expect.stringContaining('pve2 can only restart automatically if its power is cut'),
      ],
    })
  })

  it('a watchdog on a node starts it only with `stayUp`', () => {
    expect(outlookOf({ runsHere: 'pve1' })?.sentences.join(' ')).toMatch(/may stay off.* With `ups.stayUp`/)
    expect(outlookOf({ runsHere: 'pve1', ups: { stayUp: true } })).toMatchObject({
      byItself: true,
      sentences: [expect.any(String), expect.stringContaining('NUT’s primary must turn the UPS off')],
    })
  })

  it('a node that needs longer than the low battery lasts cannot wait for it', () => {
    const outlook = outlookOf({ runsHere: 'pve1', ups: { stayUp: true, nodeDownMs: 3_000_000 } })
    expect(outlook?.byItself).toBe(false)
    expect(outlook?.sentences[1]).toContain('`override.battery.runtime.low = 3000`')
  })
})
