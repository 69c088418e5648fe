import { describe, expect, test } from 'vitest'
import { ago, MINUTE } from '../../../../test/faces/clock.ts'
import { healthySiteState } from '../../../../test/faces/situation.ts'
import { type Example, playExample } from '../../../../test/own-alerts/example.ts'
import type { Rig } from '../../../../test/own-alerts/rig.ts'
import { buildClusterViews, NOW } from '../../../../test/support/core/cluster/lab.ts'
import { buildPeerView } from '../../cluster/peer-view.ts'
import type { ClusterPeerStatus, PinnedDeviceIdentity, ProbeRoundState } from '../../state/types.ts'
import { BUILT_IN_ALERTS, type ConditionAlertName, findAlertCondition } from './catalog.ts'
import { POWER_ALERTS } from './ups-conditions.ts'

const host = { host: 'pve2', cluster: 'home' }
const outage = (rig: Rig) => ({
  id: 'outage-1',
  startedAt: rig.now,
  verdict: 'down' as const,
  cycles: 2,
  wouldCycles: 0,
})
const held = { refusals: [{ code: 'paused' as const, sentence: 'Paused by root.' }], holdReported: true }
const round = (rig: Rig, part: Partial<ProbeRoundState>) => rig.round({ round: 200, ...part })
const say = (
  rig: Rig,
  name: 'WatchdogUplinkDown' | 'WatchdogDnsFailing' | 'WatchdogDrillFailed',
  holds: boolean,
  sentence: string,
) => rig.change(undefined, { kind: 'observed', name, subject: '', holds, sentence })
const sayOf = (rig: Rig, name: 'WatchdogChannelFailing' | 'WatchdogDeadLetters', holds: boolean, sentence: string) =>
  rig.change(undefined, { kind: 'observed', name, subject: 'discord', holds, sentence })

const pin = (rig: Rig, part: Partial<PinnedDeviceIdentity>) =>
  rig.change((draft) => draft.put('pins', 'strip', { ...(draft.state.pins.strip as PinnedDeviceIdentity), ...part }))

const guestHung = (rig: Rig, holds: boolean, sentence: string) =>
  rig.change(undefined, { kind: 'observed', name: 'ProxmoxGuestHung', subject: 'home/qemu/100', holds, sentence })

const UNPROTECTED_LABELS = { reason: 'may-run-here', hosts: 'pve2' }
const unprotected = (rig: Rig, holds: boolean, sentence: string) =>
  rig.change(undefined, {
    kind: 'observed',
    name: 'ProxmoxHostUnprotected',
    subject: 'may-run-here/pve2',
    labels: UNPROTECTED_LABELS,
    holds,
    sentence,
  })

const leftDisarmed = (rig: Rig, holds: boolean, sentence: string) =>
  rig.change(undefined, { kind: 'observed', name: 'WatchdogNodeLeftDisarmed', subject: 'home/pve1', holds, sentence })

function feedUnmatched(rig: Rig, unmatched: Record<string, string>) {
  const view = buildPeerView(buildClusterViews(), [], [], NOW) as ClusterPeerStatus
  const feeds = { peers: { home: { ...view, unmatched } }, peersConfigured: ['home'], peersAsked: { home: 3 } }
  return rig.change((draft) => draft.put('feeds', 'feeds', { key: 'feeds', ...feeds }))
}

const EXAMPLES: readonly Example[] = [
  {
    name: 'ProxmoxHostDown',
    labels: host,
    begin(rig) {
      rig.record('pve2', { outage: outage(rig) })
      return rig.host('pve2', { verdict: 'down', failures: 3, refusals: held.refusals })
    },
    why: 'The host is unreachable after 3 failed checks (icmp: 0.4 ms and https:8006: HTTP 200). It will not be power-cycled for now: Paused by root.',
    end: (rig) => rig.host('pve2', { verdict: 'up' }),
    over: 'pve2 is responding again after 20 min (2 power cycles).',
  },
  {
    name: 'ProxmoxHostUnmatched',
    labels: host,
    begin: (rig) => feedUnmatched(rig, { pve2: 'Set hosts[].node.' }),
    why: 'Set hosts[].node. Until then, the host will not be power-cycled automatically.',
    end: (rig) => feedUnmatched(rig, {}),
    over: 'pve2 is no longer treated as a possible Proxmox node.',
  },
  {
    name: 'ProxmoxHostWedged',
    labels: host,
    begin: (rig) => rig.host('pve2', { verdict: 'wedged' }),
    why: 'Its kernel responds, but its services do not',
    end: (rig) => rig.host('pve2', { verdict: 'down', failures: 3 }),
    over: 'pve2 is now down: its kernel has stopped responding too.',
  },
  {
    name: 'ProxmoxHostUnknown',
    labels: host,
    begin: (rig) => rig.host('pve2', { verdict: 'unknown', unknownRounds: 3 }),
    why: 'Its probes have been inconclusive for 3 checks',
    end: (rig) => rig.host('pve2', { verdict: 'up', unknownRounds: 0 }),
    over: 'The host’s state is known again: pve2 is up.',
  },
  {
    name: 'ProxmoxPowerCycle',
    labels: host,
    begin(rig) {
      rig.record('pve2', { outage: outage(rig) })
      return rig.plan({}, [{ offCommittedAt: rig.now }])
    },
    why: 'Outlet strip/1 of pve2 is being turned off for 10 min (cycle 2 of 5): pve2 is down, no reply in 3 rounds.',
    end: (rig) =>
      rig.change((draft) => {
        draft.put('operations', 'plan-1', undefined)
        draft.report('cycle-done', 'Outlet strip/1 of pve2 is verified on.', { host: 'pve2' })
      }),
    over: 'Outlet strip/1 of pve2 is verified on.',
  },
  {
    name: 'ProxmoxPowerCycleFailed',
    labels: host,
    begin(rig) {
      rig.host('pve2', { verdict: 'down' })
      return rig.report('cycle-failed', 'pve2 could not be switched off; outlet strip/1 is verified on.', {
        host: 'pve2',
      })
    },
    why: 'pve2 could not be switched off; outlet strip/1 is verified on.',
    end: (rig) => rig.plan({}, [{ offCommittedAt: rig.now }]),
    over: 'pve2 is being power-cycled again.',
  },
  {
    name: 'ProxmoxOutletNotOn',
    labels: host,
    begin: (rig) =>
      rig.plan({ phase: 'all-on', onFailureReported: true, turningOnSince: rig.now }, [
        { step: 'turning-on', offCommittedAt: rig.now, lastError: { code: 'timeout', sentence: 'No reply.' } },
      ]),
    why: 'Turn outlet strip/1 on manually. The watchdog turned the power off, and keeps trying to restore it: No reply.',
    end: (rig) => rig.change((draft) => draft.put('operations', 'plan-1', undefined)),
    over: 'All outlets for pve2 are confirmed to be on.',
  },
  {
    name: 'ProxmoxMaxPowerCycles',
    labels: host,
    begin: (rig) => rig.record('pve2', { lockout: { at: rig.now, sentence: 'pve2 did not come back.' } }),
    why: 'pve2 did not come back. Check its console. When the host is fixed, run `proxmox-watchdog lockout clear pve2`.',
    end: (rig) => rig.record('pve2', { lockout: undefined }),
    over: 'The lockout has been cleared, so pve2 can be power-cycled again.',
  },
  {
    name: 'ProxmoxRecoveryHeld',
    labels: host,
    begin: (rig) => rig.host('pve2', { verdict: 'down', refusedSince: ago(15 * MINUTE), ...held }),
    why: 'Paused by root. Restart it by hand, or run `proxmox-watchdog resume`.',
    end: (rig) => rig.host('pve2', { holdReported: undefined, refusedSince: undefined, refusals: [] }),
    over: 'The recovery of pve2 is no longer blocked.',
  },
  {
    name: 'ProxmoxWouldPowerCycle',
    labels: host,
    begin(rig) {
      rig.reload({ mode: 'dry-run' })
      rig.host('pve2', { verdict: 'down' })
      return rig.record('pve2', { outage: { ...outage(rig), wouldCycles: 1 } })
    },
    why: 'pve2 is down, and would be power-cycled if the watchdog were not in dry-run mode. No outlets were switched.',
    end: (rig) => rig.reload({ mode: 'act' }),
    over: 'pve2 has not recovered, but dry-run mode is no longer blocking a power cycle.',
  },
  {
    name: 'ProxmoxStorm',
    labels: { cluster: 'home' },
    begin(rig) {
      for (const name of ['pve2', 'pve3']) rig.host(name, { verdict: 'down', failures: 3 })
      return round(rig, { storms: { home: rig.now } })
    },
    why: 'pve2 and pve3 stopped responding, which suggests a common cause. Power cycles are suspended',
    end: (rig) => round(rig, { storms: {} }),
    over: 'Power cycles in home are no longer blocked by the number of failed hosts.',
  },
  {
    name: 'OutletMappingSuspect',
    labels: host,
    begin: (rig) =>
      rig.record('pve2', { mappingSuspect: { at: rig.now, sentence: 'pve2 answers although it is off.' } }),
    why: 'pve2 answers although it is off. pve2 will not be power-cycled until you run `proxmox-watchdog outlets verify pve2`.',
    end: (rig) => rig.record('pve2', { mappingSuspect: undefined }),
    over: 'The outlet configured for pve2 is no longer flagged as possibly wrong.',
  },
  {
    name: 'OutletNameMismatch',
    labels: host,
    begin: (rig) => pin(rig, { aliases: { '0': 'pve1', '1': 'NAS', '3': 'pve2' } }),
    why: 'Outlet strip/1 is called “NAS” on the device but is configured for pve2; outlets are numbered from 0, and “pve2” is strip/3. pve2 will not be power-cycled automatically through this outlet',
    end: (rig) => rig.record('pve2', { provenOutlets: ['strip/1'] }),
    over: 'The outlet name no longer blocks the recovery of pve2.',
  },
  {
    name: 'OutletMissing',
    labels: host,
    begin: (rig) => pin(rig, { outlets: ['0', '2', '4', '5'] }),
    why: 'Outlet strip/1 is configured for pve2 but does not exist: strip has outlets 0, 2, 4, 5; outlets are numbered from 0. The outlet cannot be switched',
    end: (rig) => pin(rig, { outlets: ['0', '1', '2', '4', '5'] }),
    over: 'The outlet configured for pve2 now exists.',
  },
  {
    name: 'KasaOutletHighPower',
    labels: { device: 'strip', outlet: '1' },
    begin(rig) {
      const readings = { '1': { state: 'on' as const, watts: 180.4, at: rig.now } }
      return rig.device({ highPower: { '1': { since: rig.now, reported: false } }, readings })
    },
    why: 'It is drawing 180 W, but its limit is 150 W.',
    end: (rig) => rig.device({ highPower: {}, readings: { '1': { state: 'on', watts: 90, at: rig.now } } }),
    over: 'Outlet strip/1 is within its limit again.',
  },
  {
    name: 'OutletCannotRecover',
    labels: { device: 'strip', outlet: '1' },
    begin: (rig) => rig.device({ faults: { '1': [{ code: 'outlet-locked', sentence: 'Cause.', remedy: 'Fix.' }] } }),
    why: 'Cause. Fix.',
    end: (rig) => rig.device({ faults: undefined, readings: { '1': { state: 'on', at: rig.now } } }),
    over: 'Outlet strip/1 can be used to recover its host again.',
  },
  {
    name: 'OutletTripped',
    labels: { device: 'strip', outlet: '1' },
    begin: (rig) => rig.device({ faults: { '1': [{ code: 'outlet-tripped', sentence: 'Cause.', remedy: 'Fix.' }] } }),
    why: 'Cause. Fix.',
    end: (rig) => rig.device({ faults: undefined, readings: { '1': { state: 'on', at: rig.now } } }),
    over: 'Outlet strip/1 is no longer tripped.',
  },
  {
    name: 'OutletStaysOff',
    labels: { device: 'strip', outlet: '1' },
    begin: (rig) => rig.device({ faults: { '1': [{ code: 'outlet-stays-off', sentence: 'Cause.', remedy: 'Fix.' }] } }),
    why: 'Cause. Fix.',
    end: (rig) => rig.device({ faults: undefined, readings: { '1': { state: 'on', at: rig.now } } }),
    over: 'Outlet strip/1 will come back on after a power loss.',
  },
  {
    name: 'PowerDeviceUnreachable',
    labels: { device: 'strip' },
    begin: (rig) =>
      rig.device({ reachable: false, failureReported: true, lastError: { code: 'timeout', sentence: 'No reply.' } }),
    why: 'No reply. Its hosts cannot be power-cycled until this is fixed.',
    end: (rig) => rig.device({ reachable: true, failureReported: false, lastError: undefined }),
    over: 'strip is responding again.',
  },
  {
    name: 'PowerDeviceCredentialsRefused',
    labels: { device: 'strip' },
    begin: (rig) =>
      rig.device({ reachable: false, lastError: { code: 'credentials-refused', sentence: 'Wrong password.' } }),
    why: 'Wrong password. Its hosts cannot be power-cycled until this is fixed.',
    end: (rig) => rig.device({ reachable: true, lastError: undefined }),
    over: 'strip accepts the watchdog’s credentials again.',
  },
  {
    name: 'PowerDeviceProtocolUnsupported',
    labels: { device: 'strip' },
    begin: (rig) =>
      rig.device({
        reachable: false,
        failureReported: true,
        lastError: { code: 'protocol-unsupported', sentence: 'Use the app' },
      }),
    why: 'Use the app. Its hosts cannot be power-cycled until this is fixed.',
    end: (rig) => rig.device({ reachable: true, failureReported: false, lastError: undefined }),
    over: 'strip uses a supported protocol again.',
  },
  {
    name: 'PowerDeviceIdentityMismatch',
    labels: { device: 'strip' },
    begin: (rig) => rig.device({ identityOk: false }),
    why: 'The device no longer identifies itself as 8006AF01, so its outlets will not be switched.',
    end: (rig) => rig.device({ identityOk: true }),
    over: 'The identity of strip now matches its saved identity.',
  },
  {
    name: 'WatchdogSelfIsolated',
    labels: {},
    begin: (rig) => round(rig, { isolatedSince: rig.now, referencesAnswer: false }),
    why: 'The problem may be the watchdog’s own network, so no host will be power-cycled until it is resolved.',
    end: (rig) => round(rig, { isolatedSince: undefined, referencesAnswer: true }),
    over: 'The reference targets are reachable again.',
  },
  {
    name: 'WatchdogStateStore',
    labels: {},
    begin: (rig) =>
      rig.change((draft) => {
        draft.updateProbeRound({ storeOk: false })
        draft.report('store-unavailable', 'The state cannot be written (full): no space.')
      }),
    why: 'The state cannot be written (full): no space. No new power cycles will start, but outlets that are off will still be turned back on.',
    end: (rig) => round(rig, { storeOk: true }),
    over: 'The state database is writable again.',
  },
  {
    name: 'WatchdogDryRunForced',
    labels: {},
    begin: (rig) => rig.change((draft) => draft.updateMeta({ forcedDryRun: 'The state file was corrupt.' })),
    why: 'The state file was corrupt. Check the outlets, then run `proxmox-watchdog resume`.',
    end: (rig) => rig.change((draft) => draft.updateMeta({ forcedDryRun: undefined })),
    over: 'An operator has resumed automatic switching.',
  },
  {
    name: 'WatchdogProbeBroken',
    labels: { probe: 'icmp' },
    begin: (rig) => round(rig, { brokenProbes: ['icmp'] }),
    why: 'Hosts that use this probe will not be power-cycled until it works again.',
    end: (rig) => round(rig, { brokenProbes: [] }),
    over: 'The icmp probe is working again.',
  },
  {
    name: 'WatchdogConfigurationRefused',
    labels: {},
    begin: (rig) => rig.report('configuration-refused', 'Line 3: unknown key.'),
    why: 'Line 3: unknown key.',
    end: (rig) => rig.report('configuration-loaded', 'The configuration is in force.'),
    over: 'A valid configuration has been loaded.',
  },
  {
    name: 'WatchdogHttpUnavailable',
    labels: {},
    begin: (rig) => rig.report('http-unavailable', 'Port 8000 is taken.'),
    why: 'Port 8000 is taken.',
    end: (rig) => rig.report('http-available', 'HTTP is served on port 8000 now.'),
    over: 'HTTP is served on port 8000 now.',
  },
  {
    name: 'WatchdogChannelFailing',
    labels: { channel: 'discord' },
    begin: (rig) => sayOf(rig, 'WatchdogChannelFailing', true, 'discord answers 404.'),
    why: 'discord answers 404.',
    end: (rig) => sayOf(rig, 'WatchdogChannelFailing', false, 'discord takes messages again.'),
    over: 'discord takes messages again.',
  },
  {
    name: 'WatchdogDeadLetters',
    labels: { channel: 'discord' },
    begin: (rig) => sayOf(rig, 'WatchdogDeadLetters', true, '3 messages have expired.'),
    why: '3 messages have expired.',
    end: (rig) => sayOf(rig, 'WatchdogDeadLetters', false, ''),
    over: 'There are no more undelivered messages.',
  },
  {
    name: 'WatchdogDnsFailing',
    labels: {},
    begin: (rig) => say(rig, 'WatchdogDnsFailing', true, 'The name server 10.0.0.53 is not responding.'),
    why: 'The name server 10.0.0.53 is not responding.',
    end: (rig) => say(rig, 'WatchdogDnsFailing', false, ''),
    over: 'Names are being resolved again.',
  },
  {
    name: 'WatchdogUplinkDown',
    labels: {},
    begin: (rig) => say(rig, 'WatchdogUplinkDown', true, 'No channel answers.'),
    why: 'No channel answers.',
    end: (rig) => say(rig, 'WatchdogUplinkDown', false, ''),
    over: 'External channels can be reached again.',
  },
  {
    name: 'ProxmoxHostUnprotected',
    labels: UNPROTECTED_LABELS,
    begin: (rig) => unprotected(rig, true, 'If pve2 hangs, it cannot be power-cycled.'),
    why: 'If pve2 hangs, it cannot be power-cycled.',
    end: (rig) => unprotected(rig, false, ''),
    over: 'The recovery is no longer blocked.',
  },
  {
    name: 'ProxmoxGuestHung',
    labels: { cluster: 'home', guest: 'qemu/100' },
    begin: (rig) => guestHung(rig, true, 'web1 hangs.'),
    why: 'web1 hangs.',
    end: (rig) => guestHung(rig, false, ''),
    over: 'The VM is no longer considered hung.',
  },
  {
    name: 'WatchdogDrillFailed',
    labels: {},
    begin: (rig) => say(rig, 'WatchdogDrillFailed', true, 'ntfy did not take the drill.'),
    why: 'ntfy did not take the drill.',
    end: (rig) => say(rig, 'WatchdogDrillFailed', false, 'The drill came through.'),
    over: 'The drill came through.',
  },
  {
    name: 'WatchdogNodeLeftDisarmed',
    labels: { cluster: 'home', node: 'pve1' },
    begin: (rig) => leftDisarmed(rig, true, 'pve1 does not answer.'),
    why: 'pve1 does not answer.',
    end: (rig) => leftDisarmed(rig, false, ''),
    over: 'The watchdog device is armed again.',
  },
  ...(['WatchdogEtcdUnavailable', 'WatchdogPairDegraded', 'WatchdogPairFlapping', 'WatchdogPairMismatch'] as const).map(
    (name) => {
      const subject = name === 'WatchdogEtcdUnavailable' ? 'wd1' : ''
      const observe = (holds: boolean, sentence: string) => (rig: Rig) =>
        rig.change(undefined, { kind: 'observed', name, subject, holds, sentence })
      const [why, over] = ['wd2 is gone.', 'wd2 is back.']
      return {
        name,
        labels: subject ? { watchdog: subject } : {},
        begin: observe(true, why),
        why,
        end: observe(false, over),
        over,
      }
    },
  ),
]

/** Cluster alerts are raised and described by the cluster rules. Power and update alerts have their own tests. */
const exampled = (Object.keys(BUILT_IN_ALERTS) as ConditionAlertName[]).filter(
  (name) =>
    findAlertCondition(name) !== undefined && !/^(?:Pve|Pbs|Update)/.test(name) && !Object.hasOwn(POWER_ALERTS, name),
)

describe('each alert', () => {
  test('every built-in alert has an example', () => {
    expect(EXAMPLES.map(({ name }) => name).sort()).toEqual(exampled.sort())
  })

  test.each(EXAMPLES)('$name fires after its delay with the expected text, and resolves', (example) => {
    playExample(example)
  })
})

test('the summary of a watchdog that is left disarmed names the node and its cluster', () => {
  const { summary } = findAlertCondition('WatchdogNodeLeftDisarmed')?.condition ?? {}
  expect(summary?.({ state: healthySiteState() } as never, 'home/pve2', {} as never)).toBe(
    'The watchdog device on pve2 in cluster home is still disarmed',
  )
})
