import { toRecordKey } from '../../alert-catalog/names.ts'
import { MINUTE } from '../../checks/frame/check.ts'
import type { EventCode } from '../../codes.ts'
import { describeProvider, getDependencies, listServices } from '../../dependencies/queries.ts'
import { getMeta, getRoundState } from '../../state/initial.ts'
import { type AlertContext, type Condition, createExplicitCondition } from './condition.ts'
import { notice, type OwnAlert } from './declaration.ts'

const LATE_NOTICE_INTERVAL_MS = 10 * MINUTE

const roundChanged: Condition['hasInputChanged'] = (before, after) => before.liveRound !== after.liveRound

export const SITE_ALERTS = {
  WatchdogSelfIsolated: {
    severity: 'critical',
    stake: 'availability',
    about: 'watchdog',
    kind: 'condition',
    means:
      'None of the reference targets is reachable. The watchdog may be cut off from the network, so it will not power-cycle any host.',
    forMs: MINUTE,
    keepFiringMs: MINUTE,
    trigger: 'round',
    hasInputChanged: roundChanged,
    evaluate({ state }) {
      const { isolatedSince, referencesAnswer, failedReferenceCarrier } = getRoundState(state)
      if (isolatedSince !== undefined) return 'holds'
      return referencesAnswer === true || failedReferenceCarrier !== undefined ? 'over' : 'unsure'
    },
    summary: () => 'The watchdog is isolated: none of its reference targets is reachable',
    describe({ state }) {
      const places = listServices(getDependencies(state), 'reference').flatMap(({ name, providers }) =>
        providers.map((provider) => ` The reference target ${name} is ${describeProvider(provider)}.`),
      )
      return `The problem may be the watchdog’s own network, so no host will be power-cycled until it is resolved.${places.join('')}`
    },
    describeResolution({ state }) {
      const host = getRoundState(state).failedReferenceCarrier
      if (host === undefined) return 'The reference targets are reachable again.'
      return `The watchdog’s own network works. The reference targets are still down, because they run on ${host}.`
    },
  },
  WatchdogStateStore: {
    severity: 'critical',
    stake: 'availability',
    about: 'watchdog',
    kind: 'condition',
    means:
      'The watchdog cannot save its state. It will not start any power cycles, because it could not finish them after a restart.',
    forMs: 0,
    keepFiringMs: MINUTE,
    trigger: 'round',
    hasInputChanged: roundChanged,
    evaluate: ({ state }) => (getRoundState(state).storeOk ? 'over' : 'holds'),
    summary: () => 'The watchdog cannot save its state',
    quotesEvent: true,
    describe: ({ draft }) =>
      `${draft.events.findLast(({ code }) => code === 'store-unavailable')?.sentence ?? ''} No new power cycles will start, but outlets that are off will still be turned back on.`.trim(),
    describeResolution: () => 'The state database is writable again.',
  },
  WatchdogDryRunForced: {
    severity: 'critical',
    stake: 'availability',
    about: 'watchdog',
    kind: 'condition',
    means: 'The watchdog’s saved state was lost or damaged, so automatic switching is suspended.',
    forMs: 0,
    keepFiringMs: 0,
    trigger: 'meta',
    hasInputChanged: (before, after) => before.meta !== after.meta,
    evaluate: ({ state }) => (getMeta(state).forcedDryRun === undefined ? 'over' : 'holds'),
    summary: () => 'Automatic switching is suspended until an operator resumes it',
    describe: ({ state }) =>
      `${getMeta(state).forcedDryRun ?? ''} Check the outlets, then run \`proxmox-watchdog resume\`.`.trim(),
    describeResolution: () => 'An operator has resumed automatic switching.',
  },
  WatchdogStateLost: notice({
    severity: 'warning',
    about: 'watchdog',
    means: 'The state database of one of several instances was damaged, and the instance started with a new one.',
    events: ['store-corrupt'],
    // A single instance raises WatchdogDryRunForced instead.
    refine: ({ state }) => (getMeta(state).forcedDryRun === undefined ? {} : undefined),
    summary: () => 'The state database of a watchdog instance was damaged',
  }),
  WatchdogLate: notice({
    severity: 'warning',
    about: 'watchdog',
    means:
      'Scheduled probes ran late or were skipped, or the watchdog process was suspended. This is reported at most every ten minutes.',
    keepFiringMs: LATE_NOTICE_INTERVAL_MS,
    events: ['watchdog-late', 'watchdog-late-exit', 'watchdog-suspended'],
    refine: (context, { code }) => (code === 'watchdog-late-exit' || passesRateLimit(context, code) ? {} : undefined),
    summary: () => 'The watchdog is running behind schedule',
  }),
  WatchdogProbeBroken: {
    severity: 'critical',
    stake: 'availability',
    about: 'probe',
    kind: 'condition',
    means: 'A probe is not working, so the hosts that use it will not be power-cycled.',
    forMs: MINUTE,
    keepFiringMs: MINUTE,
    trigger: 'brokenProbe',
    hasInputChanged: roundChanged,
    evaluate({ state }, probe) {
      const { round, brokenProbes } = getRoundState(state)
      if (brokenProbes.includes(probe)) return 'holds'
      return round === 0 ? 'unsure' : 'over'
    },
    summary: (_context, probe) => `The ${probe} probe is not working`,
    describe({ state }, probe) {
      const affectedHost = Object.values(state.liveHosts).find(({ latest }) => latest[probe]?.says === 'probe-broken')
      const detail = affectedHost?.latest[probe]?.detail
      return `${detail === undefined ? '' : `Error: ${detail}. `}Hosts that use this probe will not be power-cycled until it works again.`
    },
    describeResolution: (_context, probe) => `The ${probe} probe is working again.`,
  },
  WatchdogConfigurationRefused: {
    severity: 'warning',
    about: 'watchdog',
    kind: 'raised',
    means: 'A new configuration was rejected, so the previous one is still in use.',
    forMs: 0,
    keepFiringMs: 0,
    onEvent(_context, { code, sentence }) {
      if (code === 'configuration-refused') return { subject: '', holds: true, sentence }
      return code === 'configuration-loaded' ? { subject: '', holds: false, sentence: '' } : undefined
    },
    resolveAtStart: (isTakeover) => (isTakeover ? undefined : ''),
    ...createExplicitCondition(() => 'A new configuration was rejected', 'A valid configuration has been loaded.'),
  },
  WatchdogHttpUnavailable: {
    severity: 'warning',
    about: 'watchdog',
    kind: 'raised',
    means:
      'The HTTP port or the control socket cannot be opened. Without the port, metrics and webhooks do not work. Monitoring and recovery continue.',
    forMs: MINUTE,
    keepFiringMs: MINUTE,
    onEvent(_context, { code, sentence }) {
      if (code === 'http-unavailable') return { subject: '', holds: true, sentence }
      return code === 'http-available' ? { subject: '', holds: false, sentence } : undefined
    },
    resolveAtStart: (isTakeover) => (isTakeover ? undefined : ''),
    ...createExplicitCondition(() => 'The watchdog’s HTTP server is unavailable', 'The HTTP server is running.'),
  },
} satisfies Record<string, OwnAlert>

/**
 * Reports whether enough time has passed to send another WatchdogLate notice for `code`. If so, it stores the current
 * time in an alert record for the next call.
 */
function passesRateLimit(context: AlertContext, code: EventCode): boolean {
  const name = 'WatchdogLate'
  const key = toRecordKey(name, code)
  const last = context.state.alerts[key]?.resolvedAt?.at(-1)
  if (last !== undefined && context.elapsedMs(last) < LATE_NOTICE_INTERVAL_MS) return false
  const { now } = context
  const row = { key, name, subject: code, state: 'quiet', since: now, resolvedAt: [now] } as const
  context.draft.put('alerts', key, row)
  return true
}
