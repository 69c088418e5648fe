import { expect } from 'vitest'
import type { MessageAlert } from '../../../src/core/alerts/message.ts'
import { formatPastSummary, stripClusterName } from '../../../src/core/problems/format.ts'
import { THREE_NODES } from '../together/night.ts'
import { MINUTE_MS, Site } from '../together/site.ts'
import { countWords, MAX_RING_WORDS } from '../together/sites/arrivals.ts'
import { type Arrival, Audience, settingsWith } from './audience.ts'

export type Night = {
  readonly site: Site
  readonly audience: Audience
  wait(minutes: number): Promise<unknown>
  /** Waits until the channel that cannot edit has this many posts, and then for the edits that follow. */
  posts(amount: number): Promise<unknown>
}

/** Plays a night with the real daemon, after it has watched a healthy site for a minute. */
export async function playNight(story: (night: Night) => Promise<unknown>, alerts?: object): Promise<Night> {
  const site = new Site({ ...THREE_NODES, settings: settingsWith(alerts) }, 1)
  const audience = new Audience()
  const wait = (minutes: number) => site.pass(minutes * MINUTE_MS)
  const posts = async (amount: number) => {
    await site.pass(30 * MINUTE_MS, () => audience.on('slack').length >= amount)
    await wait(0.5)
  }
  const night = { site, audience, wait, posts }
  try {
    audience.listen(site)
    await night.wait(1)
    await story(night)
    expect(site.faults).toEqual([])
    return night
  } finally {
    site.watchdog.close()
  }
}

/** The time by which two channels may differ, because each has its own rate limit. */
const SKEW_MS = 5_000
const GROUP_WAIT_MS = 10_000

/** These alerts say that a person is needed or that things got worse. */
const LOUD =
  /^(?:ProxmoxOutletNotOn|ProxmoxMaxPowerCycles|ProxmoxRecoveryHeld|PveQuorumLost|UpdateStopped|Power(?:HostNotBack|NodeNotOff|FailureTrouble))$/
/** The message about a problem says these in its own words. */
const REWORDED =
  /^(?:Proxmox(?:PowerCycle|WouldPowerCycle|SwitchedO\w+|Storm)|PowerFailure(?:Stage|Host|Over)?|UpsOnBattery|UpdateEnded|ProxmoxRecoveryTestEnded)$/

function names({ text, message }: Arrival, { summary, description, labels }: MessageAlert): boolean {
  if (text.includes(`storage ${labels.storage} is inactive on every`)) return true
  // A cluster of two nodes has its loss of quorum worded for the survivor.
  if (labels.alertname === 'PveQuorumLost' && /\S+ has no quorum without \S+, so/.test(text)) return true
  const plain = (words: string) => stripClusterName(words, labels.cluster ?? '').replaceAll('`', '')
  // Failed backups with the same reason share a sentence.
  const [, guest, reason] = /^The last backup of (\S+ \(\d+\)).*( failed: .*)/.exec(plain(description)) ?? []
  if (guest !== undefined && text.split('\n').some((line) => line.includes(guest) && line.endsWith(reason ?? '')))
    return true
  // These pairs of alerts say the same about a node or a guest, and a channel that cannot edit gets only the first.
  const { alertname, host, node = host } = labels
  if (
    /^(?:ProxmoxHostDown|PveNodeOffline)$/.test(alertname ?? '') &&
    new RegExp(`${node} is (?:down|offline)`).test(text)
  )
    return true
  if (alertname === 'PveGuestDown' && text.includes(`did not start ${/\S+ \(\d+\)/.exec(plain(summary))?.[0]}`))
    return true
  // A summary does not mention the repair of a guest that has gone down again since.
  const broughtBack = /has brought back (\S+ \(\d+\))/.exec(plain(description))?.[1]
  if (broughtBack !== undefined && text.split('Still open:')[1]?.includes(broughtBack)) return true
  if (alertname === 'PveNodeRebooted' && new RegExp(`${node}\\b.*rebooted`, 's').test(text)) return true
  const isSameKind = message.alerts.some((alert) => alert.labels.alertname === alertname)
  if (labels.guest !== undefined && isSameKind && /\(\d+\) and \d+ more/.test(text)) return true
  // A ring that would be too long names the hosts that keep the site down, and leaves out the alert about the site.
  if (alertname === 'PowerReturnStuck' && /CRITICAL \S+ has not come back after the power failure/.test(text))
    return true
  if (alertname === 'PveQuorumLost' && text.includes('has lost quorum')) return true
  const past = formatPastSummary({
    ...{ name: labels.alertname, labels, summary, description, guestTitle: /\S+ \(\d+\)/.exec(summary)?.[0] },
    ...{ fingerprint: '', severity: 'info', status: 'resolved', startsMs: 0 },
  })
  return [plain(summary), plain(past), plain(description.split('. ')[0] ?? '')].some(
    (words) => words !== '' && plain(text).includes(words),
  )
}

const SYMPTOMS = /^Pve(?:NodeOffline|MarginZero|VotesMissing|ViewStale|HaFence|GuestDown|StorageInactive|CephWarning)$/

/** A symptom that has ended may go unnamed in a channel that cannot edit, or whose message had no room for it. */
function isPastSymptom(audience: Audience, { labels, incident }: MessageAlert): boolean {
  const alerts = audience.on('webhook').flatMap(({ message }) => message.alerts)
  return (
    SYMPTOMS.test(labels.alertname ?? '') &&
    alerts.some((each) => each.incident === incident && each.status === 'resolved')
  )
}

/**
 * Checks that grouping hides nothing and delays nothing. The webhook gets each alert by itself after `groupWait`, so it
 * shows what people must have learnt, and by when. Returns the alerts that it checked.
 */
export function checkNothingHiddenOrLate(audience: Audience): readonly string[] {
  const starts = audience
    .on('webhook')
    .flatMap(({ atMs, message }) => message.alerts.map((alert) => ({ alert, atMs })))
    .filter(({ alert }) => alert.event === 'firing' || alert.event === 'notice')
  for (const { alert, atMs } of starts) {
    const name = alert.labels.alertname ?? ''
    for (const channel of ['discord', 'slack', 'ntfy'] as const) {
      const what = `${channel}, ${name} at ${Math.round(atMs / 1000)} s`
      const posts = audience.on(channel, 'post').filter((each) => each.atMs <= atMs + SKEW_MS)
      // A summary does not wait for a group, so it can be earlier than the alerts that it covers.
      const isFresh = (each: Arrival) => each.atMs >= atMs - GROUP_WAIT_MS - SKEW_MS && each.atMs <= atMs + SKEW_MS
      const lastOfThreads = [...new Map(posts.map((each) => [each.message.thread, each])).values()]
      // Only a single alert has a severity label.
      const isCovered = lastOfThreads.some(
        ({ message }) => message.status === 'firing' && message.alerts[0]?.labels.severity === undefined,
      )
      expect(isCovered || audience.on(channel).some(isFresh), `${what}: nobody has heard of it`).toBe(true)
      const screen = audience.screen(channel, atMs + SKEW_MS)
      const hasRoom = countWords(`${screen.at(-1)?.text}\n• ${alert.summary}`) <= MAX_RING_WORDS
      if (REWORDED.test(name) || (!(channel === 'discord' && hasRoom) && isPastSymptom(audience, alert))) continue
      expect(
        audience.on(channel).some((each) => names(each, alert)),
        `${what}: it is never named`,
      ).toBe(true)
      if (LOUD.test(name))
        expect(
          posts.some((each) => names(each, alert)),
          `${what}: it did not notify`,
        ).toBe(true)
      if (channel !== 'discord') continue
      expect(
        screen.some((each) => names(each, alert)),
        `${what}: it is shown late`,
      ).toBe(true)
    }
  }
  return starts.map(({ alert }) => alert.labels.alertname ?? '')
}
