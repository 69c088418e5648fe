import { setImmediate } from 'node:timers/promises'
import { assert, expect, test, vi } from 'vitest'
import { parseSupportFile } from '../../../../src/api/support-file.ts'
import { Recorder } from '../../../../src/app/support/recorder.ts'
import { replayDecision } from '../../../../src/core/support/replay.ts'
import { RecordingFolder } from '../../../../src/store/recordings.ts'
import { deepTest } from '../../../support/sampling.ts'
import { Audience } from '../../problems/audience.ts'
import { openSite } from '../open-faults/known-failure.ts'
import type { Site } from '../site.ts'
import type { SiteSpec } from '../sites/traits.ts'

async function openRecordedSite(spec: SiteSpec) {
  return openSite(spec, ({ watchdogs }) => {
    for (const watchdog of watchdogs)
      watchdog.createRecorder = (directory) =>
        new Recorder({ folder: new RecordingFolder(directory), warn: assert.fail })
  })
}

/** Returns the times at which the outlet of a hung host went off and on again. */
async function timeRecovery(createRecorder?: () => Recorder) {
  const { site, wait, stateOf } = await openSite({ nodes: '3' }, ({ watchdog }) =>
    Object.assign(watchdog, { createRecorder }),
  )
  site.act({ kind: 'hang', host: 'pve3' })
  await wait(20, () => stateOf('pve3') === 'booting')
  site.watchdog.close()
  return site.world.relayChanges
}

async function exportNight(site: Site) {
  const leader = site.watchdogs.find(({ daemon }) => daemon?.state().liveRound.now?.pair?.role !== 'follower')?.daemon
  assert(leader !== undefined)
  const text = String(await leader.supportFile({ sinceMs: 0, untilMs: leader.now().wallMs }))
  const parsed = parseSupportFile(JSON.parse(text))
  assert(parsed.ok)
  const { nodes, guests } = site.cluster
  const names = [...nodes, ...guests].map(({ name }) => name)
  // The kind of a service is a code, which may be the same word as the name of its guest.
  const values = text.replaceAll(/"kind":"[a-z-]+"|proxmox-watchdog|"[a-zA-Z]+":/g, '')
  const leaks = [...names, ...nodes.map(({ address }) => address)].filter((name) => values.includes(name))
  // Only the pseudonym of an outlet may have a space, so any other is part of a sentence.
  leaks.push(...(text.match(/[^"]*[^\d"] [^"]*/g) ?? []))
  const decisions = parsed.file.decisions.map(replayDecision)
  const events = leader.events({ limit: 1000 })
  return {
    file: parsed.file,
    leaks,
    codes: decisions.flatMap(({ replayed }) => replayed.map(({ code }) => code)),
    differences: decisions.filter(({ isSame }) => !isSame),
    basisOf: (code: string) => events.find((event) => event.code === code)?.facts?.basis,
  }
}

deepTest.each<SiteSpec>([{ ha: 'yes', router: 'guest' }, { watchdog: 'pair' }])(
  'a power cycle on the site %j keeps its evidence, and is replayed from a file without names',
  async (spec) => {
    const { site, wait, cuts } = await openRecordedSite(spec)
    expect((await exportNight(site)).file.decisions).toEqual([])
    site.act({ kind: 'hang', host: 'pve3' })
    await wait(15, () => cuts().length > 0)
    const { file, leaks, codes, differences, basisOf } = await exportNight(site)
    expect(leaks).toEqual([])
    expect(differences).toEqual([])
    expect(codes).toContain('cycle-begun')
    expect(file.messages).toContainEqual(expect.objectContaining({ title: '(hidden)' }))
    expect(basisOf('cycle-begun')).toEqual([
      expect.stringMatching(/^Probes: icmp got no reply.*failed checks in a row\. The last reply came .* before\.$/),
      expect.stringMatching(/^Other nodes: none saw it as a cluster member, and they had quorum/),
      expect.stringMatching(/^Meter: [\d.]+ W/),
      'UPS: none is configured.',
      'Guards: none objected. A final probe found no sign of life.',
    ])
  },
)

deepTest('the shutdowns and starts of a power failure keep their evidence, and are replayed', async () => {
  const { site, wait, stateOf } = await openRecordedSite({ upses: 'one', ha: 'yes' })
  site.act({ kind: 'mains-off' })
  await wait(20, () => stateOf('pve3') === 'off')
  await wait(1)
  site.act({ kind: 'mains-on' })
  await wait(40, () => stateOf('pve3') === 'up')
  const { leaks, codes, differences, basisOf } = await exportNight(site)
  expect(leaks).toEqual([])
  expect(differences).toEqual([])
  expect(codes).toEqual(expect.arrayContaining(['power-node-shutting-down', 'power-node-starting']))
  expect(basisOf('power-node-shutting-down')?.slice(-2)).toEqual([
    expect.stringMatching(/^UPS \w+: on battery, \d+ % charged/),
    expect.stringMatching(/^Plan: /),
  ])
  expect(basisOf('power-stage-begun')).toEqual([expect.stringMatching(/^UPS \w+: on battery, \d+ % charged/)])
  expect(basisOf('power-node-starting')).toContainEqual(expect.stringMatching(/^UPS \w+: on mains/))
})

test('an outlet is turned on at the same moment whether recording is absent, stalled or failing', async () => {
  const expected = await timeRecovery()
  expect(expected).toHaveLength(2)
  for (const write of [() => new Promise<void>(() => {}), () => Promise.reject(new Error('ENOSPC'))]) {
    const add = vi.fn(write)
    expect(await timeRecovery(() => new Recorder({ folder: { add }, warn() {} }))).toEqual(expected)
    expect(add).toHaveBeenCalled()
  }
})

deepTest('a healthy site records nothing, not even the drills of its channels', async () => {
  const add = vi.fn(async () => {})
  const audience = new Audience()
  const prepare = ({ watchdog }: Site) => {
    watchdog.sections = { alerts: { drill: { every: '20m' } } }
    watchdog.createRecorder = () => new Recorder({ folder: { add }, warn: assert.fail })
  }
  const { wait } = await openSite({ nodes: '1', upses: 'one' }, prepare, audience)
  await wait(30)
  expect(audience.arrivals.map(({ message }) => message.kind)).toContain('drill')
  expect(add).not.toHaveBeenCalled()
})

deepTest('support files that are requested together are built one after another, also after a failure', async () => {
  const { daemon } = (await openRecordedSite({ nodes: '1' })).site.watchdog
  assert(daemon !== undefined)
  const steps: string[] = []
  using list = vi.spyOn(RecordingFolder.prototype, 'list').mockImplementation(async () => {
    steps.push('begin')
    await setImmediate()
    steps.push('end')
    return []
  })
  list.mockRejectedValueOnce(new Error('The disk has failed.'))
  const results = await Promise.allSettled([1, 2, 3].map((untilMs) => daemon.supportFile({ sinceMs: 0, untilMs })))
  expect(results.map(({ status }) => status)).toEqual(['rejected', 'fulfilled', 'fulfilled'])
  expect(steps).toEqual(['begin', 'end', 'begin', 'end'])
})

test('the repairs of guests keep their evidence, and are replayed from a file without names', async () => {
  const { site, wait } = await openRecordedSite({ ha: 'yes', storage: 'nas', nasPower: 'mains' })
  site.act({ kind: 'mains-off' })
  await wait(0.2)
  site.act({ kind: 'mains-on' })
  await wait(7)
  site.act({ kind: 'guest-oom', guest: 'wiki' })
  await wait(1)
  const { leaks, codes, differences, basisOf } = await exportNight(site)
  expect([leaks, differences]).toEqual([[], []])
  expect(codes.filter((code) => code === 'guest-starting')).toHaveLength(4)
  expect(basisOf('guest-starting')?.[0]).toMatch(/^Guest: /)
})

async function openSiteWithResets(mode: 'act' | 'dry-run', audience?: Audience) {
  const prepare = ({ watchdog }: Site) => {
    watchdog.configuredMode = mode
    watchdog.sections = { guests: { recover: true } }
    watchdog.createRecorder = (directory) => new Recorder({ folder: new RecordingFolder(directory), warn: assert.fail })
  }
  return openSite({ nodes: '1' }, prepare, audience)
}

deepTest.each([
  ['act', 'guest-recovering', 'Nothing was in the way.'],
  ['dry-run', 'guest-hung', 'Only dry-run mode was in the way.'],
] as const)(
  'a panicked VM in %s mode is one message, keeps its evidence, and is replayed',
  async (mode, code, holds) => {
    const audience = new Audience()
    const { site, wait } = await openSiteWithResets(mode, audience)
    site.act({ kind: 'guest-freeze', guest: 'postgres', state: 'guest-panicked' })
    await wait(5)
    const { file, leaks, codes, differences, basisOf } = await exportNight(site)
    expect({ leaks, differences, codes }).toEqual({ leaks: [], differences: [], codes: [code] })
    expect(basisOf(code)).toEqual(expect.arrayContaining(['QEMU: it reported the state guest-panicked.', holds]))
    // The replay decides again, so other evidence gives another result.
    const edited = JSON.parse(JSON.stringify(file.decisions[0]).replaceAll('"outageResets":0', '"outageResets":2'))
    expect(replayDecision(edited)).toMatchObject({ isSame: false, replayed: [{ guards: ['outage-budget'] }] })
    const posts = audience.screen('discord').map(({ text }) => text)
    expect(posts.filter((text) => text.includes('postgres'))).toEqual([expect.stringContaining('its kernel panicked')])
  },
)
