import { getDependencies, listServices } from '../dependencies/queries.ts'
import { formatDurationText } from '../format.ts'
import { isLoopback } from '../loopback.ts'
import { activePowerOutage, findUpsHostPolicy } from '../queries/supply.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import type { Provider } from '../state/features/dependencies.ts'
import type { State } from '../state/types.ts'
import type { UpsHostPolicy, UpsPolicy } from '../state/ups-policy.ts'
import { MINUTE_MS, MINUTE_S } from '../time.ts'
import { findRemaining, findStagedOwnHost } from './remaining.ts'
import { estimateFinalShutdownMs } from './timing/budget.ts'

// Once the watchdog's host has shut down at a low battery, only its firmware can start the site. That takes a cut, so
// NUT's primary has to turn the UPS off. This file finds the reasons why it would not, or would do so too early.

export function listPrimaryRisks(state: State): Risk[] {
  const { ups } = state.policy
  const own = findUpsHostPolicy(ups, findStagedOwnHost(state) ?? '')
  if (ups === undefined || own === undefined || findRemaining(state) === undefined) return []
  return own.units.flatMap((unit) => {
    const { otherClientCount, status = [] } = state.liveUps[unit]?.heard ?? {}
    // The primary logs out after it has set FSD, and needs a while to log in again when mains power is back.
    const isExpected = activePowerOutage(state) === undefined || (status.includes('OB') && !status.includes('FSD'))
    if (otherClientCount === 0 && isExpected) {
      const sentence = `No NUT primary is connected to UPS ${unit}, so nothing turns it off. ${describeStayingOff(own)}`
      return createRisk('no-nut-primary', sentence, { subjects: [unit] })
    }
    return [
      findOtherUpsRisk(state, own, unit) ?? createUntestedRisk(state, own, unit),
      findVersionRisk(state, unit),
      findOffDelayRisk(state, ups, own, unit),
    ].filter((risk) => risk !== undefined)
  })
}

function describeStayingOff({ host }: UpsHostPolicy): string {
  return `If mains power returns after ${host} has shut down at a low battery, everything stays off.`
}

/** Another client does not prove that a primary is connected, and upsd does not show the primary's settings. */
function createUntestedRisk(state: State, { host }: UpsHostPolicy, unit: string): Risk {
  const note = state.liveUps[unit]?.heard?.offDelayMs === undefined ? ' The off delay of that UPS is unknown.' : ''
  const sentence = `It is untested whether NUT’s primary turns UPS ${unit} off once ${host} has shut down, and whether the UPS turns on again.${note}`
  return createRisk('ups-off-untested', sentence, { subjects: [unit] })
}

/** Returns the host or guest that runs the upsd of a UPS, and therefore its primary. */
function findPrimary(state: State, unit: string): Provider | undefined {
  const map = getDependencies(state)
  const {
    providers = [],
    addresses = [],
    hostNames = [],
  } = listServices(map, 'upsd').find(({ name }) => name === unit) ?? {}
  const isLocal = [...addresses, ...hostNames].some(isLoopback)
  return providers[0] ?? (isLocal ? listServices(map, 'watchdog')[0]?.providers[0] : undefined)
}

/** upsmon begins its shutdown only if the UPS of its own machine is critical. */
function findOtherUpsRisk(state: State, own: UpsHostPolicy, unit: string): Risk | undefined {
  const primary = findUpsHostPolicy(state.policy.ups, findPrimary(state, unit)?.host ?? '')
  if (primary === undefined || primary.units.some((name) => own.units.includes(name))) return undefined
  const sentence = `UPS ${unit} does not power ${primary.host}, which runs its NUT primary, so it is not turned off if it runs low first. ${describeStayingOff(own)}`
  const remedy = `Run the watchdog on ${primary.host}, or plug ${own.host} into the same UPS.`
  return createRisk('primary-on-other-ups', sentence, { subjects: [unit], remedy })
}

/** NUT fixed this fault in 2.8.2 (networkupstools/nut#2168). Debian 13 has added the fix to its 2.8.1. */
function findVersionRisk(state: State, unit: string): Risk | undefined {
  const version = state.liveUps[unit]?.heard?.nutVersion
  if (version !== '2.8.0' && version !== '2.8.1') return undefined
  const sentence = `If UPS ${unit} has shown the flag CAL in a battery test, upsmon ${version} ignores a low battery and does not turn it off, so the site may stay off.`
  if (version === '2.8.0') return createRisk('upsmon-fault', sentence, { subjects: [unit] })
  const note = 'An updated Debian 13 has the fix, which the version does not show.'
  return createRisk('upsmon-fault', `${sentence} ${note}`, { subjects: [unit], severity: 'info' })
}

/** The watchdog's logins end when it stops, so the primary does not wait for the rest of its host's shutdown. */
function findOffDelayRisk(state: State, ups: UpsPolicy, own: UpsHostPolicy, unit: string): Risk | undefined {
  const offDelayMs = state.liveUps[unit]?.heard?.offDelayMs
  const { host = '', guest } = findPrimary(state, unit) ?? {}
  // The delay begins when the primary's machine has shut down, which takes a guest or a small machine almost no time.
  const primary = guest === undefined ? findUpsHostPolicy(ups, host) : undefined
  const primaryMs = primary === undefined ? 0 : estimateFinalShutdownMs(state, ups, primary)
  const needMs = estimateFinalShutdownMs(state, ups, own) - primaryMs
  if (offDelayMs === undefined || offDelayMs >= needMs) return undefined
  const sentence = `UPS ${unit} would cut the power ${formatDurationText(offDelayMs)} after NUT’s primary has shut down (\`ups.delay.shutdown\`), but ${own.host} may need ${formatDurationText(needMs)} to finish its own shutdown.`
  // Some UPSes round the delay down to whole minutes.
  const delayS = Math.ceil(needMs / MINUTE_MS) * MINUTE_S
  const remedy = `Set \`offdelay = ${delayS}\` and a longer \`ondelay\` for it in ups.conf, or what its driver calls them.`
  return createRisk('off-delay-short', sentence, { subjects: [own.host], remedy })
}
