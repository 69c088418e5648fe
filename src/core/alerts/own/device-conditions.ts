import type { ConditionResult } from '../../alert-catalog/built-in-types.ts'
import { MINUTE } from '../../checks/frame/check.ts'
import { describeProvider, getDependencies, isAt, listServices } from '../../dependencies/queries.ts'
import { findTargetOperation } from '../../power/arbiter.ts'
import { isHubMoving } from '../../power/moving-hub.ts'
import { getConflictRemedy, listOutletConflicts, type OutletConflict } from '../../power/outlet-conflicts.ts'
import { describeTurnOffCause } from '../../power/outlet-faults.ts'
import { describeExternalOff, findOutletPolicy, hostsOnOutlet, isBmc } from '../../power/outlets.ts'
import type { OutletFault } from '../../state/features/power.ts'
import type { LiveDeviceState, State } from '../../state/types.ts'
import { elapsedMs } from '../../time.ts'
import type { AlertContext, Condition } from './condition.ts'
import { type Notice, notice, type OwnAlert } from './declaration.ts'
import { getHostState, hostRecordChanged } from './host-conditions.ts'

const devicesChanged: Condition['hasInputChanged'] = (before, after) => before.liveDevices !== after.liveDevices

const outletTrippedCondition = outletFaultCondition(['outlet-tripped'], 'has tripped', 'is no longer tripped')

export const DEVICE_ALERTS = {
  OutletSwitchedByPerson: notice({
    severity: 'warning',
    about: 'outlet',
    means: 'Something other than the watchdog switched an outlet, and the watchdog will not switch it back.',
    events: ['person-switched-on'],
    refine: (_context, { device, outlet }) => ({ subject: `${device}/${outlet}` }),
    find: findManualPowerOffs,
    summary: (outlet, _message, code) =>
      `Outlet ${outlet} ${code === 'person-switched-on' ? 'is on again' : 'has turned off'}`,
  }),
  OutletMappingSuspect: {
    severity: 'critical',
    stake: 'availability',
    about: 'host',
    kind: 'condition',
    means: 'The configured outlet may not power the host, so automatic power cycles of the host are suspended.',
    forMs: 0,
    keepFiringMs: 0,
    trigger: 'hostRecord',
    hasInputChanged: hostRecordChanged,
    evaluate: (context, host) => {
      if (context.host(host) === undefined) return 'ended'
      return context.state.hosts[host]?.mappingSuspect === undefined ? 'over' : 'holds'
    },
    isPrecaution: ({ hosts }, host) => hosts[host]?.mappingSuspect?.isFromMeters === true,
    summary: (_context, host) => `${host} may be mapped to the wrong outlet`,
    describe: (context, host) =>
      `${getHostState(context, host).record?.mappingSuspect?.sentence ?? ''} ${host} will not be power-cycled until you run \`proxmox-watchdog outlets verify ${host}\`.`.trim(),
    describeResolution: (_context, host) => `The outlet configured for ${host} is no longer flagged as possibly wrong.`,
  },
  OutletNameMismatch: {
    severity: 'critical',
    stake: 'protection',
    about: 'host',
    kind: 'condition',
    means:
      'A host’s outlet is labelled with another host’s name on the power device. It will not be used for recovery until it is verified.',
    forMs: 0,
    keepFiringMs: 0,
    trigger: 'outletName',
    ...outletMismatchCondition(
      'outlet-name-mismatch',
      (host) => `The outlet for ${host} has a different name on the power device`,
      (host) => `The outlet name no longer blocks the recovery of ${host}.`,
    ),
  },
  OutletMissing: {
    severity: 'critical',
    stake: 'protection',
    about: 'host',
    kind: 'condition',
    means: 'A host’s configured outlet does not exist on the power device, so it cannot be used to recover the host.',
    forMs: 0,
    keepFiringMs: 0,
    trigger: 'outletName',
    ...outletMismatchCondition(
      'outlet-missing',
      (host) => `The outlet configured for ${host} does not exist`,
      (host) => `The outlet configured for ${host} now exists.`,
    ),
  },
  OutletCannotRecover: {
    severity: 'critical',
    stake: 'protection',
    disruptiveIf: 'the outlet is set to turn off',
    about: 'outlet',
    kind: 'condition',
    means: 'A power device responds, but a power cycle through this outlet would not work.',
    forMs: 0,
    keepFiringMs: MINUTE,
    trigger: 'faultyOutlet',
    ...outletFaultCondition(
      ['outlet-unreadable', 'outlet-locked', 'outlet-auto-off'],
      'cannot be used to recover its host',
      'can be used to recover its host again',
    ),
    isDisruptive: (context, key) => listOutletFaults(context, key, ['outlet-auto-off']).length > 0,
  },
  OutletTripped: {
    severity: 'critical',
    stake: 'availability',
    about: 'outlet',
    kind: 'condition',
    means: 'A power device’s built-in protection has tripped, because of overheating, an overload or a wrong voltage.',
    forMs: 0,
    keepFiringMs: MINUTE,
    trigger: 'faultyOutlet',
    ...outletTrippedCondition,
    hasInputChanged: (before, after) => before.liveDevices !== after.liveDevices || before.outlets !== after.outlets,
    // The alert keeps firing while the outlet is off, even if the device has cooled down.
    evaluate: (context, key, record) =>
      isOffAfterTripping(context, key) ? 'holds' : outletTrippedCondition.evaluate(context, key, record),
    describe: (context, key, record) =>
      outletTrippedCondition.describe(context, key, record) ||
      `Outlet ${key} was turned off ${describeTurnOffCause(context.state.outlets[key])}. Check the device and its load before you turn it on.`,
  },
  OutletStaysOff: {
    severity: 'warning',
    about: 'outlet',
    kind: 'condition',
    means:
      'A power device is set to leave a host’s outlet off, or to follow its wall switch, after the device itself has lost power.',
    forMs: 0,
    keepFiringMs: MINUTE,
    trigger: 'faultyOutlet',
    ...outletFaultCondition(
      ['outlet-stays-off'],
      'may stay off after a power loss',
      'will come back on after a power loss',
    ),
  },
  KasaOutletHighPower: {
    severity: 'warning',
    about: 'outlet',
    kind: 'condition',
    means: 'An outlet is drawing more power than its configured limit.',
    forMs: 5 * MINUTE,
    keepFiringMs: MINUTE,
    trigger: 'highPowerOutlet',
    describeEnd: (subject) => `Outlet ${subject} no longer has a power limit.`,
    hasInputChanged: devicesChanged,
    evaluate(context, subject) {
      const { device, outlet } = splitOutletKey(subject)
      const maxWatts = context.device(device)?.outlets.find((entry) => entry.outlet === outlet)?.maxWatts
      if (maxWatts === undefined) return 'ended'
      const liveState = context.state.liveDevices[device]
      if (liveState?.highPower[outlet] !== undefined) return 'holds'
      const watts = liveState?.readings[outlet]?.watts
      return watts === undefined || watts > maxWatts ? 'unsure' : 'over'
    },
    summary: (_context, subject) => `Outlet ${subject} is over its power limit`,
    describe(context, subject) {
      const { device, outlet } = splitOutletKey(subject)
      const maxWatts = context.device(device)?.outlets.find((entry) => entry.outlet === outlet)?.maxWatts
      const watts = context.state.liveDevices[device]?.readings[outlet]?.watts ?? 0
      return `It is drawing ${Math.round(watts)} W, but its limit is ${maxWatts ?? 0} W.`
    },
    describeResolution: (_context, subject) => `Outlet ${subject} is within its limit again.`,
  },
  PowerDeviceUnreachable: {
    severity: 'critical',
    stake: 'protection',
    about: 'device',
    kind: 'condition',
    means: 'A power device is not responding: its hosts cannot be recovered.',
    forMs: MINUTE,
    keepFiringMs: MINUTE,
    trigger: 'failingDevice',
    hasInputChanged: devicesChanged,
    evaluate: createDeviceEvaluator((liveState, context) => {
      if (liveState.reachable !== false) return liveState.reachable === true ? 'over' : 'unsure'
      if (isHubStoppedByUpdate(context, liveState.device)) return 'unsure'
      if (isHubMoving(context.state, liveState, context.now)) return 'unsure'
      // A device that rejects the credentials or the protocol is still reachable, and separate alerts report those
      // errors.
      if (liveState.lastError?.code === CREDENTIALS_REFUSED || liveState.lastError?.code === PROTOCOL_UNSUPPORTED)
        return 'over'
      return liveState.failureReported ? 'holds' : 'unsure'
    }),
    summary: (_context, device) => `The power device ${device} is not responding`,
    describe: (context, device) =>
      `${lastDeviceErrorMessage(context, device)} Its hosts cannot be power-cycled until this is fixed. ${suggestCauseOfAbsence(context, device)}`,
    describeResolution(context, device) {
      const liveState = context.state.liveDevices[device]
      if (liveState?.reachable === true) return `${device} is responding again.`
      return liveState?.lastError?.code === PROTOCOL_UNSUPPORTED
        ? `${device} is responding, but uses an unsupported protocol.`
        : `${device} is responding, but rejected the watchdog’s credentials.`
    },
  },
  PowerDeviceCredentialsRefused: {
    severity: 'critical',
    stake: 'protection',
    about: 'device',
    kind: 'condition',
    means: 'A power device rejected the watchdog’s credentials: its hosts cannot be recovered.',
    forMs: 0,
    keepFiringMs: 0,
    trigger: 'failingDevice',
    hasInputChanged: devicesChanged,
    evaluate: createDeviceEvaluator((liveState) => {
      if (liveState.reachable !== false) return liveState.reachable === true ? 'over' : 'unsure'
      // If the device does not respond at all, it is unknown whether the credentials are valid.
      return liveState.lastError?.code === CREDENTIALS_REFUSED ? 'holds' : 'unsure'
    }),
    summary: (_context, device) => `The power device ${device} rejected the watchdog’s credentials`,
    describe: (context, device) =>
      `${lastDeviceErrorMessage(context, device)} Its hosts cannot be power-cycled until this is fixed.`,
    describeResolution: (_context, device) => `${device} accepts the watchdog’s credentials again.`,
  },
  PowerDeviceProtocolUnsupported: {
    severity: 'critical',
    stake: 'protection',
    about: 'device',
    kind: 'condition',
    means: 'A power device uses an unsupported protocol: its hosts cannot be recovered.',
    forMs: 0,
    keepFiringMs: 0,
    trigger: 'failingDevice',
    hasInputChanged: devicesChanged,
    evaluate: createDeviceEvaluator((liveState) => {
      if (liveState.reachable === true || liveState.lastError?.code === CREDENTIALS_REFUSED) return 'over'
      // Do not fire on the first failure, because a device that is starting up may send invalid responses.
      return liveState.failureReported && liveState.lastError?.code === PROTOCOL_UNSUPPORTED ? 'holds' : 'unsure'
    }),
    summary: (_context, device) => `The power device ${device} uses an unsupported protocol`,
    describe: (context, device) =>
      `${lastDeviceErrorMessage(context, device)} Its hosts cannot be power-cycled until this is fixed.`,
    describeResolution: (_context, device) => `${device} uses a supported protocol again.`,
  },
  PowerDeviceIdentityMismatch: {
    severity: 'critical',
    stake: 'protection',
    about: 'device',
    kind: 'condition',
    means: 'A power device reports a different ID than when it was first used, so its outlets will not be switched.',
    forMs: 0,
    keepFiringMs: 0,
    trigger: 'failingDevice',
    hasInputChanged: devicesChanged,
    evaluate: createDeviceEvaluator(({ identityOk }) =>
      identityOk === undefined ? 'unsure' : identityOk ? 'over' : 'holds',
    ),
    summary: (_context, device) => `The identity of the power device ${device} has changed`,
    describe: (context, device) =>
      `The device no longer identifies itself as ${context.state.pins[device]?.deviceId ?? 'the expected device'}, so its outlets will not be switched. If it was replaced, run \`proxmox-watchdog devices accept ${device}\`.`,
    describeResolution: (_context, device) => `The identity of ${device} now matches its saved identity.`,
  },
} satisfies Record<string, OwnAlert>

const PROTOCOL_UNSUPPORTED = 'protocol-unsupported'
const CREDENTIALS_REFUSED = 'credentials-refused'

function createDeviceEvaluator(evaluate: (liveState: LiveDeviceState, context: AlertContext) => ConditionResult) {
  return (context: AlertContext, device: string): ConditionResult => {
    if (context.device(device) === undefined) return 'ended'
    const liveState = context.state.liveDevices[device]
    return liveState === undefined ? 'unsure' : evaluate(liveState, context)
  }
}

function listOutletFaults({ state }: AlertContext, key: string, codes: readonly OutletFault['code'][]) {
  const { device, outlet } = splitOutletKey(key)
  return (state.liveDevices[device]?.faults?.[outlet] ?? []).filter(({ code }) => codes.includes(code))
}

/** Builds a condition that is true while the last check of an outlet found a fault listed in `codes`. */
function outletFaultCondition(codes: readonly OutletFault['code'][], summary: string, resolvedText: string): Condition {
  return {
    hasInputChanged: devicesChanged,
    evaluate(context, key) {
      const ref = splitOutletKey(key)
      if (hostsOnOutlet(context.state, ref).length === 0) return 'ended'
      if (listOutletFaults(context, key, codes).length > 0) return 'holds'
      // An empty fault list does not prove that the outlet works: after a restart, the first failed read records no
      // fault. So leave the alert unchanged while the outlet's state is unknown.
      const state = context.state.liveDevices[ref.device]?.readings[ref.outlet]?.state ?? 'unknown'
      return state === 'unknown' ? 'unsure' : 'over'
    },
    summary: (_context, key) => `Outlet ${key} ${summary}`,
    describe: (context, key) =>
      listOutletFaults(context, key, codes)
        .map(({ sentence, remedy }) => `${sentence} ${remedy}`)
        .join(' '),
    describeResolution: (_context, key) => `Outlet ${key} ${resolvedText}.`,
  }
}

/** Builds a condition for a mismatch between the configured outlets and those that the device reports. */
function outletMismatchCondition(
  code: OutletConflict['code'],
  summary: (host: string) => string,
  resolution: (host: string) => string,
): Condition {
  const findConflict = (context: AlertContext, name: string) => {
    const host = context.host(name)
    return host === undefined
      ? undefined
      : listOutletConflicts(context.state, host).find((conflict) => conflict.code === code)
  }
  return {
    hasInputChanged: (before, after, host) => before.pins !== after.pins || hostRecordChanged(before, after, host),
    evaluate(context, host) {
      if (context.host(host) === undefined) return 'ended'
      return findConflict(context, host) === undefined ? 'over' : 'holds'
    },
    summary: (_context, host) => summary(host),
    describe: (context, host) =>
      `${findConflict(context, host)?.sentence ?? ''} ${getConflictRemedy(code, host, context.state.policy)}`.trim(),
    describeResolution: (_context, host) => resolution(host),
  }
}

/** Finds the configured outlets that have just been found off. Tripped outlets have their own alert. */
function findManualPowerOffs({ state, previousState, draft }: AlertContext): Notice[] {
  if (state.outlets === previousState.outlets) return []
  return draft.changes.flatMap(({ collection, key }) => {
    if (collection !== 'outlets' || previousState.outlets[key]?.manuallyOffSince !== undefined) return []
    if (state.outlets[key]?.manuallyOffSince === undefined || state.outlets[key].tripped !== undefined) return []
    const ref = splitOutletKey(key)
    const host = hostsOnOutlet(state, ref)[0]?.name
    if (host === undefined && findOutletPolicy(state, ref) === undefined) return []
    const message = describeExternalOff(state, ref)
    if (!isBmc(state, ref))
      return [
        {
          subject: key,
          message: `${message} If this was not intended, the device may have restarted: check its power-on state and its schedules.`,
        },
      ]
    const isBeingStarted = host !== undefined && (state.hosts[host]?.waking ?? findTargetOperation(state, host))
    return isBeingStarted ? [] : [{ subject: key, message }]
  })
}

function isOffAfterTripping({ state }: AlertContext, key: string): boolean {
  const record = state.outlets[key]
  if (record?.tripped === undefined || record.manuallyOffSince === undefined) return false
  return (
    hostsOnOutlet(state, splitOutletKey(key)).length > 0 || findOutletPolicy(state, splitOutletKey(key)) !== undefined
  )
}

function findHub(state: State, device: string) {
  return listServices(getDependencies(state), 'power-device').find(({ name }) => name === device)
}

/** How long a hub may take to respond again after the update of its host. */
const HUB_START_MS = 5 * 60_000

/** Reports whether an update has shut down or moved the guest that runs a device's hub, and is going as planned. */
function isHubStoppedByUpdate({ state, now }: AlertContext, device: string): boolean {
  const hub = findHub(state, device)
  const hostUpdates = Object.values(state.updateRuns).flatMap((run) =>
    run.hosts.filter(({ finishedAt }) => finishedAt !== undefined || (run.paused ?? run.ended) === undefined),
  )
  return hostUpdates.some(
    ({ cluster, guests, finishedAt }) =>
      (finishedAt === undefined || elapsedMs(finishedAt, now) < HUB_START_MS) &&
      guests.some(
        ({ guest, handling }) =>
          handling !== 'stay' && hub?.providers.some((provider) => isAt(provider, { cluster, guest })),
      ),
  )
}

function suggestCauseOfAbsence({ state }: AlertContext, device: string): string {
  const hub = findHub(state, device)
  const stopped = hub?.providers.find(({ guest }) => guest?.isStopped)
  return stopped === undefined
    ? 'Its address may have changed: look it up in your router, and reserve it there.'
    : `Its hub is ${describeProvider(stopped)}, which is stopped.`
}

function lastDeviceErrorMessage({ state }: AlertContext, device: string): string {
  const sentence = state.liveDevices[device]?.lastError?.sentence ?? `${device} cannot be used`
  return sentence.endsWith('.') ? sentence : `${sentence}.`
}

/** Splits `DEVICE/OUTLET` at the first slash. Device names cannot contain a slash. */
export function splitOutletKey(key: string): { readonly device: string; readonly outlet: string } {
  const [device = '', ...outlet] = key.split('/')
  return { device, outlet: outlet.join('/') }
}
