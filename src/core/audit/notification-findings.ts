import { formatDurationText } from '../format.ts'
import { DAY_MS } from '../time.ts'
import { createFinding } from './finding.ts'
import type { AlertingPath, AuditFinding } from './types.ts'

/** Checks that alerts would reach a user, and that a failure of the watchdog itself would be noticed. */
export function notificationFindings(path: AlertingPath): readonly AuditFinding[] {
  return [
    ...channelFindings(path),
    ...externalMonitorFindings(path),
    ...drillFindings(path),
    ...localMachineFindings(path),
  ]
}

function channelFindings({ channels: names }: AlertingPath): AuditFinding[] {
  if (names.length === 0) {
    return [
      createFinding(
        'no-channel',
        'No notification channel is configured.',
        'Configure two channels of different kinds; see docs/alerting.md.',
      ),
    ]
  }
  if (names.length > 1) return []
  const sentence = `Only one notification channel is configured: ${names[0]}.`
  return [
    createFinding('one-channel', sentence, 'Add a second channel of a different kind, from a different provider.'),
  ]
}

function externalMonitorFindings({ heartbeats, hasRelay }: AlertingPath): AuditFinding[] {
  if (heartbeats.length > 0 || hasRelay) return []
  const sentence = 'You will not be notified if the watchdog itself fails.'
  return [
    createFinding(
      'nobody-outside',
      sentence,
      'Configure a heartbeat to an external service, or a second watchdog as a relay.',
    ),
  ]
}

function drillFindings({ drill, nowMs, channels: names }: AlertingPath): AuditFinding[] {
  if (drill === undefined || names.length === 0) return []
  const remedy = 'Run proxmox-watchdog alerts drill to test every channel.'
  if (drill.lastOk === false) return [createFinding('drill-failed', 'The last alert delivery drill failed.', remedy)]
  if (drill.lastOkMs !== undefined && nowMs - drill.lastOkMs <= 7 * DAY_MS) return []
  const sentence =
    drill.lastOkMs === undefined
      ? 'The notification channels have not been tested with a drill yet.'
      : `The last successful drill was ${formatDurationText(nowMs - drill.lastOkMs)} ago.`
  return [createFinding('no-drill', sentence, remedy)]
}

function localMachineFindings({
  hasFping,
  stateDirectory,
  stateOnTmpfs,
  image,
  openApi,
}: AlertingPath): AuditFinding[] {
  return [
    ...(hasFping
      ? []
      : [createFinding('fping-missing', 'fping is not installed on this machine.', 'apt install fping')]),
    ...(stateOnTmpfs
      ? [
          createFinding(
            'state-on-tmpfs',
            `${stateDirectory} is on tmpfs and does not survive a reboot of this machine.`,
            'Move stateDirectory to persistent storage.',
          ),
        ]
      : []),
    ...(image === undefined || image.pinned
      ? []
      : [
          createFinding(
            'image-unpinned',
            `The container image ${image.reference} is not pinned by its digest.`,
            'Reference the image by digest: image@sha256:...',
          ),
        ]),
    ...(openApi === undefined
      ? []
      : [
          createFinding(
            'api-open',
            `Anyone who can reach ${openApi.address} can read ${openApi.withPage ? 'the web page, ' : ''}the API and the metrics without a login.`,
            'Set `http: { read: login }`, and give Prometheus a token from `tokens add`.',
          ),
        ]),
  ]
}
