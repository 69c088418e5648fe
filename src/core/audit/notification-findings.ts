import { describeProvider, isOutsideSite, listMonitors } from '../dependencies/queries.ts'
import { formatDurationText, formatList } from '../format.ts'
import { createRisk, type Risk } from '../risk-catalog/risk.ts'
import type { DependencyMap } from '../state/features/dependencies.ts'
import { DAY_MS } from '../time.ts'
import type { AlertingPath, AlertingTargets } from './types.ts'

/** Checks that alerts would reach a user, and that a failure of the watchdog itself would be noticed. */
export function notificationFindings(path: AlertingPath, map: DependencyMap): readonly Risk[] {
  return [
    // A failed drill stops the heartbeat, so its service tells the owner about a broken channel.
    ...listChannelRisks(path).map((risk) =>
      risk.code === 'one-channel' && path.heartbeats.length > 0 ? { ...risk, severity: 'info' as const } : risk,
    ),
    ...listHostedMonitorRisks(path, map),
    ...drillFindings(path),
    ...localMachineFindings(path),
  ]
}

/** Returns the risks that follow from the number of channels and heartbeats. */
export function listChannelRisks({ channels, heartbeats, hasRelay }: AlertingTargets): Risk[] {
  return [
    channels.length === 0 &&
      createRisk('no-channel', 'No notification channel is configured, so you will get no alerts.'),
    channels.length === 1 &&
      createRisk(
        'one-channel',
        `${channels[0]} is the only notification channel: if it fails, you will get no alerts.`,
      ),
    heartbeats.length === 0 &&
      !hasRelay &&
      createRisk('nobody-outside', 'No heartbeat is configured, so you will not be alerted if the watchdog stops.'),
  ].filter((risk) => risk !== false)
}

/** Reports whether a heartbeat or a relay goes to something outside the site. */
export function hasOutsideMonitor({ heartbeats, hasRelay }: AlertingTargets, map: DependencyMap): boolean {
  return heartbeats.length + (hasRelay ? 1 : 0) > listMonitors(map).filter((monitor) => !isOutsideSite(monitor)).length
}

/** Returns a risk if every heartbeat and relay would fail together with the site. */
export function listHostedMonitorRisks(targets: AlertingTargets, map: DependencyMap): Risk[] {
  const isMonitored = targets.heartbeats.length > 0 || targets.hasRelay
  if (!isMonitored || hasOutsideMonitor(targets, map)) return []
  const places = listMonitors(map).map(({ providers: [provider] }) =>
    provider === undefined ? 'the site’s own network' : describeProvider(provider),
  )
  const sentence = `The watchdog is monitored only from ${formatList([...new Set(places)])}, so no heartbeat will alert you if they go down together.`
  return [createRisk('nobody-outside', sentence, { remedy: 'Add a heartbeat to a service outside this site.' })]
}

function drillFindings({ drill, testRings = {}, nowMs, channels: names }: AlertingPath): Risk[] {
  if (drill === undefined || names.length === 0) return []
  if (drill.lastOk === false) return [createRisk('drill-failed', 'The last alert delivery drill failed.')]
  const isRecent = (atMs: number | undefined) => atMs !== undefined && nowMs - atMs <= 7 * DAY_MS
  if (isRecent(drill.lastOkMs) || names.every((name) => isRecent(testRings[name]))) return []
  const sentence =
    drill.lastOkMs === undefined
      ? 'The notification channels have not been tested with a drill yet.'
      : `The last successful drill was ${formatDurationText(nowMs - drill.lastOkMs)} ago.`
  return [createRisk('no-drill', sentence)]
}

function localMachineFindings({ hasFping, stateDirectory, stateOnTmpfs, image, openApi }: AlertingPath): Risk[] {
  return [
    !hasFping && createRisk('fping-missing', 'fping is not installed on this machine.'),
    stateOnTmpfs &&
      createRisk('state-on-tmpfs', `${stateDirectory} is on tmpfs and does not survive a reboot of this machine.`),
    image?.pinned === false &&
      createRisk('image-unpinned', `The container image ${image.reference} is not pinned by its digest.`),
    openApi !== undefined && createOpenApiRisk(openApi),
  ].filter((risk) => risk !== false)
}

export function createOpenApiRisk({ address, withPage }: NonNullable<AlertingPath['openApi']>): Risk {
  const exception = address.startsWith('http') ? ', unless the proxy at that address requires one' : ''
  const sentence = `Anyone who can reach ${address} can read ${withPage ? 'the web page, the API and ' : ''}the metrics without a login${exception}.`
  return createRisk('api-open', sentence)
}
