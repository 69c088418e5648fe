import assert from 'node:assert/strict'
import type { Guest } from '../../../../../src/lab/world/index.ts'
import type { Arrival } from '../../../problems/audience.ts'
import { MINUTE_MS, type Site } from '../../site.ts'
import { APPLICATION_ALERTS } from '../applications.ts'
import { APPLICATION_DEADLINE_MS } from '../guest-deadlines.ts'
import { isStartedBy } from '../guest-rules.ts'
import type { Records } from '../night.ts'
import { word } from '../wording.ts'
import type { Verdicts } from './findings.ts'
import type { Press } from './presser.ts'
import { listNames } from './screens.ts'

// Rule 1 holds what a row has said about a failure against the posts and requests that followed.

/** An application is down after six minutes, and its restart comes five minutes later. */
const MESSAGE_MS = 10 * MINUTE_MS
const REPAIR_MS = 14 * MINUTE_MS

/** What a row said just before a failure. That holds until the owner next presses a button. */
export type Forecast = { readonly guest: Guest; readonly said: string; readonly fromMs: number; readonly toMs: number }

const isRing = ({ text }: Arrival) => /^\S+ (?:CRITICAL|EMERGENCY)/.test(text)

const listBetween = <Each extends { atMs: number }>(all: readonly Each[], fromMs: number, toMs: number) =>
  all.filter(({ atMs }) => atMs >= fromMs && atMs <= toMs)

const quote = (posts: readonly Arrival[]) => posts.map(({ text }) => `"${text.split('\n')[0]}"`).join(', ') || 'nothing'

/** Checks the column "If it fails" of an application that has died. */
export function checkOutlook(forecast: Forecast, isCurable: boolean, records: Records, verdicts: Verdicts): void {
  const { guest, said, fromMs, toMs } = forecast
  assert.match(said, /^(?:Silent|Rings|Only warns|Restarts guest)/, `The outlook "${said}" cannot be read.`)
  const [restarts, rings, warns] = [/^Restarts guest/, /^Rings|then rings/, /warns/].map((words) => words.test(said))
  const posts = listBetween(records.audience.on('slack', 'post'), fromMs, toMs).filter(
    ({ message, text }) =>
      word(guest.name).test(text) &&
      message.alerts.some(({ labels }) => APPLICATION_ALERTS.test(labels.alertname ?? '')),
  )
  const reboots = listBetween(records.requests, fromMs, toMs).filter(({ request }) =>
    request.includes(`/${guest.vmid}/status/reboot`),
  )
  const comesWithin = (all: readonly { atMs: number }[], ms: number) => listBetween(all, fromMs, fromMs + ms).length > 0
  const minutes = Math.round((toMs - fromMs) / MINUTE_MS)
  const sentence = `In ${minutes} min, ${guest.name} had ${reboots.length} restarts, and the owner was sent ${quote(posts)}.`

  if (!restarts) verdicts.check(reboots.length === 0, 'repaired against its row', said, sentence)
  else if (toMs - fromMs >= REPAIR_MS)
    verdicts.check(comesWithin(reboots, REPAIR_MS), 'promised repair missing', said, sentence)

  const isCured = restarts && isCurable
  if (said.startsWith('Silent')) verdicts.check(posts.length === 0, 'louder than promised', said, sentence)
  else if (!rings || isCured) verdicts.check(!posts.some(isRing), 'louder than promised', said, sentence)

  const deadlineMs = restarts ? APPLICATION_DEADLINE_MS : MESSAGE_MS
  if ((rings || warns) && !isCured && toMs - fromMs >= deadlineMs)
    verdicts.check(
      comesWithin(rings ? posts.filter(isRing) : posts, deadlineMs),
      'promised message missing',
      said,
      sentence,
    )
}

/** Checks the answer to "Would it be brought back?" of a guest that has been killed for lack of memory. */
export function checkComeback({ guest, said, fromMs, toMs }: Forecast, records: Records, verdicts: Verdicts): void {
  const isStarted = listBetween(records.requests, fromMs, toMs).some(({ request }) => isStartedBy(request, guest))
  const about = `brought back: ${said}`
  if (said !== 'yes') verdicts.check(!isStarted, 'repaired against its row', about, `${guest.name} was started.`)
  else if (toMs - fromMs >= REPAIR_MS)
    verdicts.check(isStarted, 'promised repair missing', about, `${guest.name} was not started.`)
}

/** Nothing rings about a muted guest, or about the subject of a silenced problem, until the owner ends a silence. */
export function checkSilences(site: Site, presses: readonly Press[], records: Records, verdicts: Verdicts): void {
  for (const { control, target, problem, atMs, isDone } of presses) {
    const [silenced] = control === 'Silence' ? listNames(site, problem ?? '') : []
    const subject = control === 'Mute' ? target.names[0] : silenced
    if (subject === undefined || !isDone) continue
    // An ordered restart that fails is a turn for the worse, which the dialog of a silence says will be reported.
    const endings = ['End silence', 'Unmute', ...(control === 'Silence' ? ['Restart guest'] : [])]
    const ending = presses.find((each) => each.atMs > atMs && endings.includes(each.control))
    const posts = listBetween(records.audience.on('slack', 'post'), atMs + 1_000, ending?.atMs ?? site.time.nowMs)
    const rings = posts.filter((post) => isRing(post) && listNames(site, post.message.title)[0] === subject)
    verdicts.check(rings.length === 0, 'rang while silenced', control, `The owner was sent ${quote(rings)}.`)
  }
}
