import { list, spell } from '../../phrase.ts'
import { blockerOf, endOf, requestsOn } from '../../power/requests.ts'
import { metaOf } from '../../state/initial.ts'
import { sinceMs } from '../../state/since.ts'
import { elapsedMs } from '../../time.ts'
import { installingOn } from '../../updates/live.ts'
import { anyOnBattery, fedHost, liveOutage, onBattery, unknownUnits } from '../../ups/battery/supply.ts'
import { AUTOMATIC, type Guard, RECOVERY, type Situation } from './guard.ts'

/** For so long a person's order may cut power. */
const ORDER_FRESH_MS = 120_000

/** Guards about what people and other parts of us have asked for. */
export const orderGuards: readonly Guard[] = [
  { code: 'paused', purposes: ['recovery', 'update'], check: (situation) => blockedBy(situation, 'operator') },
  { code: 'maintenance', purposes: ['recovery', 'update'], check: (situation) => blockedBy(situation, 'maintenance') },
  { code: 'updating', purposes: ['recovery', 'operator'], check: installsPackages },
  { code: 'updating', purposes: RECOVERY, check: (situation) => blockedBy(situation, 'update') },
  { code: 'ups-on-battery', purposes: ['recovery', 'update'], check: onBatteryPower },
  { code: 'ups-on-battery', purposes: ['ups'], check: drainsAgain },
  { code: 'ups-unknown', purposes: ['recovery', 'update'], check: upsUnknown },
  { code: 'order-stale', purposes: ['operator'], check: orderStale },
  { code: 'dry-run', purposes: AUTOMATIC, check: dryRun },
]

function blockedBy(
  { state, host, purpose, now }: Situation,
  owner: 'operator' | 'maintenance' | 'update',
): string | undefined {
  const request = requestsOn(state, host.name).find(
    (each) => each.purpose === owner && each.goal === 'hands-off' && each.blocks.includes(purpose),
  )
  if (request === undefined || blockerOf(state, host.name, purpose) === undefined) return undefined
  const end = endOf(request.until)
  const left = end === undefined ? 'until it is ended by hand' : `for ${spell(elapsedMs(now, end))} more`
  const what = { operator: 'Paused', maintenance: 'In maintenance', update: 'Being updated' }[owner]
  return `${what} by ${request.by} ${left}: ${request.reason}.`
}

/** Needs no lease, which may have expired while the watchdog was down. An operator overrides it by pausing the update. */
function installsPackages({ state, host, purpose }: Situation): string | undefined {
  const run = installingOn(state, host.name)
  if (run === undefined || (purpose === 'operator' && run.paused !== undefined)) return undefined
  const anyway = purpose === 'operator' ? ' To switch it anyway, first run proxmox-watchdog updates pause.' : ''
  return `${host.name} is installing packages, and may not boot again if it loses power now.${anyway}`
}

/** From the first minute on battery until everything that was shut down is back. */
function onBatteryPower({ state, host, now }: Situation): string | undefined {
  if (state.policy.ups === undefined) return undefined
  if (anyOnBattery(state, now)) return 'The cluster runs on battery: the power plan decides about hosts now.'
  const outage = liveOutage(state)
  if (outage === undefined || outage.dryRun) return undefined
  const part = outage.hosts[host.name]
  if (outage.phase === 'returning' && (part === undefined || part.step === 'running' || part.step === 'on')) {
    return undefined
  }
  return 'The power failure is not over: the power plan brings hosts back in their order.'
}

/** Mains has failed again: what would be started now would go down again. */
function drainsAgain({ state, host, now }: Situation): string | undefined {
  const { ups } = state.policy
  const fed = fedHost(ups, host.name)
  if (ups === undefined || fed === undefined || !onBattery(state, ups, fed, now)) return undefined
  return `${host.name} is not started on battery: it would have to go down again.`
}

function upsUnknown({ state, now }: Situation): string | undefined {
  const names = unknownUnits(state, now)
  if (names.length === 0) return undefined
  const responds = names.length === 1 ? 'it responds' : 'they respond'
  return `The state of UPS ${list(names)} is unknown: until ${responds}, or every battery must be empty, a host may be down because of a power failure.`
}

/** A person knows how things are when the order is given, not when a device answers at last or a process is back. */
function orderStale({ state, self, now }: Situation): string | undefined {
  if (self === undefined) return undefined
  const madeAt = state.claims[self.claim.id]?.madeAt ?? self.createdAt
  const ms = sinceMs(state, madeAt, now)
  if (ms <= ORDER_FRESH_MS) return undefined
  return `It was requested ${spell(ms)} ago and could not be carried out in time. Repeat the request if you still want it.`
}

function dryRun({ state }: Situation): string | undefined {
  const forced = metaOf(state).forcedDryRun
  if (forced !== undefined)
    return `${forced} Automatic switching is suspended. Check the outlets, then run proxmox-watchdog resume.`
  return state.policy.mode === 'dry-run'
    ? 'The mode is dry-run: actions are only reported, nothing is switched.'
    : undefined
}
