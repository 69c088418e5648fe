import { MAX_ALERTS } from '../../api/alerts.ts'
import { buildSilenceMatchers, type GuestDetails, type MuteAction, type SilenceRow } from '../../api/page.ts'
import { buildMuteMatcher, findMutedGuest } from '../../core/alerts/routing/guest-mute.ts'
import { describeMatchingAlerts, listGuestMutes, parseSilences } from '../../core/alerts/routing/muting.ts'
import { nameSilence } from '../../core/alerts/routing/silence-names.ts'
import { FEATURES } from '../../core/audit/access/features.ts'
import { isManagedByHa } from '../../core/cluster/guest-state.ts'
import type { ClusterModel, GuestModel } from '../../core/cluster/model-types.ts'
import { formatDurationText, formatGuestName, formatList } from '../../core/format.ts'
import { isExcludedFromRecovery } from '../../core/guests/recover.ts'
import { getEffectiveMode } from '../../core/state/initial.ts'
import type { State } from '../../core/state/types.ts'
import type { Daemon } from '../../ports/daemon.ts'
import { currentClusters, getCheckContext } from '../views/cluster-models.ts'
import type { PreviewDetails } from './preview-order.ts'

// "Mute" on a guest's screen creates an ordinary silence. This file says what that silence matches, and what it changes.

type Subject = { readonly model: ClusterModel; readonly guest: GuestModel }

export function describeMuting({ alerting }: Daemon, { model: { cluster }, guest }: Subject): GuestDetails['muting'] {
  const silences = listGuestMutes(parseSilences(alerting?.silences() ?? []), cluster, guest.id)
  return {
    matchers: [...buildSilenceMatchers({ cluster }), buildMuteMatcher(guest)],
    silenceIds: silences.map(({ id }) => id),
  }
}

/** Returns the guest that a silence mutes, if it is a mute. The guest may have been deleted since. */
export function describeMutedGuest(daemon: Daemon, matchers: readonly string[]): SilenceRow['guest'] {
  const muted = findMutedGuest(matchers)
  if (muted === undefined) return undefined
  const clusters = currentClusters(daemon).map(({ model }) => model)
  return { id: `${muted.cluster}/${muted.guest}`, name: nameSilence({ matchers }, { firing: [], clusters }) }
}

export function previewMute(
  daemon: Daemon,
  subject: Subject,
  { matchers, forMs }: Pick<MuteAction, 'matchers' | 'forMs'>,
): PreviewDetails {
  const { guest } = subject
  const firing = daemon.alerting?.list({ status: 'firing', limit: MAX_ALERTS }) ?? []
  const { ids, sentence } = describeMatchingAlerts(matchers, firing, firing.length === MAX_ALERTS)
  const against = listWarnings(daemon.state(), subject)
  return {
    will: [
      `For ${formatDurationText(forMs)}, no alert about ${formatGuestName(guest)} or its applications will be sent.`,
      ...(ids.length > 0 ? [sentence] : []),
      'The failure of a node, a host or a storage will still be reported, and may name this guest.',
      describeRepairs(daemon.state(), subject),
    ],
    against,
    facts: [ids, against],
  }
}

function describeRepairs(state: State, { model, guest }: Subject): string {
  const { optionalFeatures, predictRepair } = getCheckContext(model).evidence
  const isRepaired = (cause: 'oom' | 'boot-start') =>
    ['expected', 'held'].includes(predictRepair?.(guest, cause).kind ?? '')
  const mayReset = guest.type === 'qemu' && getEffectiveMode(state) === 'act' && !isExcludedFromRecovery(guest)
  const repairs = [
    isRepaired('oom') && 'a start after a failure',
    guest.onboot && isRepaired('boot-start') && 'a retry if its start at boot fails',
    mayReset && optionalFeatures?.includes(FEATURES['guest-recover']) && 'a reset if it hangs',
    guest.watchdog !== undefined && 'the action of its watchdog device',
    isManagedByHa(guest) && 'a restart by HA',
  ].filter((repair) => typeof repair === 'string')
  if (repairs.length === 0) return 'Muting stops no start or reset, but at present this guest would get neither.'
  return `These repairs go on: ${formatList(repairs)}.`
}

function listWarnings(state: State, { model, guest }: Subject): string[] {
  const { mayRestart, restart } = getCheckContext(model).evidence.applications?.describe(guest) ?? {}
  return [
    restart?.stage === 'announced' && 'The restart that has been announced will be cancelled.',
    mayRestart &&
      'An application that dies meanwhile will not restart the guest, because you could not be warned first.',
    state.policy.updates !== undefined && 'Its alerts will not hold back an update of the hosts.',
  ].filter((warning) => typeof warning === 'string')
}
