import type { ApplicationView } from '../../api/applications.ts'
import type { DownAfterOffer } from '../../api/page.ts'
import { DOWN_AFTER_CHOICES_MS, formatDownAfter } from '../../api/text/down-after.ts'
import { isApplicationAlert } from '../../core/alert-catalog/guest-conditions.ts'
import type { Incident } from '../../core/alert-catalog/types.ts'
import { indexGuestsById } from '../../core/cluster/guest-state.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { findClusterByName, getCheckContext } from '../views/cluster-models.ts'
import type { PreviewDetails } from './preview-order.ts'

// This file offers and previews more time for an application that is off by habit.

/** An alert that announces a restart is about all applications of its guest that are down. */
export function listDownAfterOffers(daemon: Daemon, { source, labels }: Incident): DownAfterOffer[] | undefined {
  if (source !== 'own' || !isApplicationAlert(labels.alertname)) return undefined
  const { cluster = '', guest: guestId = '', application: alertedId } = labels
  const model = findClusterByName(daemon, cluster)?.model
  const guest = model && indexGuestsById(model.guests).get(guestId)
  if (model === undefined || guest === undefined) return undefined
  const { applications = [] } = getCheckContext(model).evidence.applications?.describe(guest) ?? {}
  return applications
    .filter(
      ({ id, state, isDownAfterConfigured }) => id === (alertedId ?? id) && state === 'down' && !isDownAfterConfigured,
    )
    .flatMap(({ id, title, downAfterMs = 0 }) => {
      const choicesMs = DOWN_AFTER_CHOICES_MS.filter((ms) => ms > downAfterMs)
      const name = `${title} in guest ${guest.vmid}`
      return choicesMs.length === 0 ? [] : { cluster, guest: guestId, id, name, choicesMs }
    })
}

export function previewDownAfter(
  subject: string,
  { state }: ApplicationView,
  downAfterMs: number | undefined,
): PreviewDetails {
  const time = formatDownAfter(downAfterMs)
  const isOff = state === 'down' || state === 'failing'
  return {
    will: [
      `The watchdog will not report ${subject}, or restart the guest for it, until it has been off for ${time}.`,
      ...(isOff ? ['It is off now, and the time so far counts.'] : []),
      'A guest that is stopped, hung or lost is reported as soon as before.',
    ],
    against:
      downAfterMs === undefined ? [] : [`A real failure of this application will go unreported for ${time} too.`],
  }
}
