import { type Check, type CheckAlert, MINUTE } from '../frame/check.ts'
import { plannedQdeviceOutageReason } from '../nodes/planned-downtime.ts'

const CLUSTER_SUBJECT = ''

const qdeviceDown: CheckAlert = {
  severity: 'warning',
  subjectKind: 'cluster',
  description: 'The QDevice is not voting. The cluster still has quorum, but can tolerate fewer failures.',
  firstStep: 'Check that the QDevice host is reachable and that corosync-qnetd is running.',
  forMs: MINUTE,
  keepFiringMs: MINUTE,
  summary: (subjectName) => `The QDevice for ${subjectName} is not voting`,
  findProblems(context) {
    const { qdevice, trusted, margin } = context.model
    if (!trusted || qdevice?.fresh !== true || qdevice.value.state !== 'failed') return []
    const { host, words } = qdevice.value
    const effect =
      margin?.withQdevice === undefined
        ? 'The cluster still has quorum without the QDevice’s vote.'
        : `The QDevice is still voting for other nodes, so ${qdevice.node} would be the first to lose quorum.`
    return [
      {
        subject: CLUSTER_SUBJECT,
        sentence: `${qdevice.node} has no connection to the QDevice${host === undefined ? '' : ` at ${host}`}: ${stripPollTime(words)}. ${effect}`,
        suppressedBy: plannedQdeviceOutageReason(context),
      },
    ]
  },
  isKnown: ({ model: { qdevice, trusted } }) => trusted && qdevice?.fresh === true && qdevice.value.state !== 'unknown',
  describeResolution: (_subject, { model }) =>
    model.qdevice?.value.state === 'none' ? 'The QDevice is no longer configured.' : 'The QDevice is connected again.',
}

/** Strips the time of the last poll from the QDevice status, because it changes constantly. */
function stripPollTime(statusText: string): string {
  return statusText.split(',')[0] ?? statusText
}

export const qdevice: Check = {
  name: 'quorum-device',
  title: 'QDevice',
  area: 'cluster',
  sections: ['qdevice'],
  alerts: { PveQDeviceDown: qdeviceDown },
  listUncheckedItems: ({ model: { qdevice } }) =>
    qdevice?.fresh === true && qdevice.value.state === 'unknown'
      ? [
          {
            description: 'the QDevice',
            why: `${qdevice.node} reports an unrecognized QDevice state: ${stripPollTime(qdevice.value.words)}.`,
          },
        ]
      : [],
  metrics: {
    proxmox_watchdog_cluster_qdevice_up: {
      help: 'Whether the QDevice is connected on every node that reports it; absent if there is no QDevice.',
      labels: [],
      samples: ({ model: { qdevice } }) => {
        const state = qdevice?.fresh === true ? qdevice.value.state : 'unknown'
        return state === 'none' || state === 'unknown' ? [] : [{ value: Number(state === 'connected') }]
      },
    },
  },
  applies: ({ model }) => model.qdevice?.value.state !== 'none',
}
