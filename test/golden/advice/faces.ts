import { applyUpdate, PAGE_PATHS } from '../../../src/api/page.ts'
import { describeAlertDetails } from '../../../src/api/text/alerts.ts'
import type { Message, MessageAlert } from '../../../src/core/alerts/message.ts'
import { createSocketApp } from '../../../src/http/apps.ts'
import { createBaseApp } from '../../../src/http/base-app.ts'
import { addPageApi } from '../../../src/http/page/routes.ts'
import type { Audience } from '../../sim/problems/audience.ts'
import type { Phone } from '../../sim/together/guests/phone.ts'
import type { Site } from '../../sim/together/site.ts'

// This file reads what the channels have received and what the page's routes return. It words nothing itself.

export type Reading = readonly [face: string, text: string]

const LINE_BREAK = ' ¶ '
const VISITOR = { callerName: 'web:anna', mayRead: true, mayAct: true, canReadRestricted: true }

/** Repeats what the screens in src/web do to the texts that they get. */
function showInBrowser(report, alertReports, findings): Reading[] {
  return [
    ['problem screen', report.lines.join(LINE_BREAK)],
    ...alertReports.map((each) => [
      'alert screen',
      describeAlertDetails(each, each.alert.descriptionOnPage).join(LINE_BREAK),
    ]),
    ...findings.map((each) => ['checks', `${each.sentence} ${each.suppressedBy ?? each.firstStep}`.trim()]),
  ]
}

/** Reads each problem that the overview lists, with its screens. */
export async function readPage(site: Site): Promise<Reading[]> {
  const { watchdog } = site
  const deps = { daemon: watchdog.daemon, closeSignal: new AbortController().signal }
  // A feed keeps its overview for a span of real time, so each reading gets a new one.
  const page = createBaseApp()
  addPageApi(page, deps)
  const api = findApi(deps)
  const get = async (app, path: string) => {
    const response = await watchdog.inProcess(() => app.request(path, {}, app === page ? { visitor: VISITOR } : {}))
    if (!response.ok) throw new Error(`${path} has failed: ${await response.text()}`)
    return response.json()
  }
  const { problems } = applyUpdate(undefined, await get(page, PAGE_PATHS.overview))
  const { checks } = await get(api, '/api/v1/checks')
  const readings: Reading[] = []
  for (const { title, doing, action, detail, consequences, alerts } of problems) {
    if (alerts.length === 0) continue
    const row = [doing, action && `Action required: ${action}`, detail, ...consequences.map(({ sentence }) => sentence)]
    const report = await get(page, `${PAGE_PATHS.problem}?alert=${alerts[0]}`)
    const alertReports = await Promise.all(alerts.map((id) => get(api, `/api/v1/alerts/${id}`)))
    const names = alertReports.map(({ alert }) => alert.labels.alertname)
    const findings = checks.flatMap((check) => check.findings).filter(({ alert }) => names.includes(alert))
    readings.push(['page title', title], ['overview', row.filter(Boolean).join(LINE_BREAK)])
    readings.push(...showInBrowser(report, alertReports, findings))
  }
  return readings
}

const apis = new WeakMap()

function findApi(deps) {
  return apis.getOrInsertComputed(deps.daemon, () => createSocketApp(deps))
}

/** A reboot is already over when a person first hears of it. */
const isTrouble = ({ status, labels }: MessageAlert) => status !== 'resolved' || labels.alertname === 'PveNodeRebooted'

/** Hands out each post once, except for all-clears. */
export class Inbox {
  readonly #audience: Audience
  readonly #phone: Phone
  readonly #read = new Set<Message>()

  constructor(audience: Audience, phone: Phone) {
    this.#audience = audience
    this.#phone = phone
  }

  /** Reports whether chat has a post that `take` would return. */
  get hasPost(): boolean {
    return this.#listUnread(this.#audience.on('slack', 'post')).length > 0
  }

  take(hasPage: boolean): Reading[] {
    const suffix = hasPage ? '+page' : ''
    const posts = {
      [`chat${suffix}`]: this.#audience.on('slack', 'post'),
      [`phone${suffix}`]: this.#phone.requests.filter(({ isSilentEdit }) => !isSilentEdit),
      [`webhook${suffix}`]: this.#audience.on('webhook', 'post'),
    }
    return Object.entries(posts).flatMap(([face, all]) =>
      this.#listUnread(all).flatMap(({ message, buttons = [] }): Reading[] => {
        this.#read.add(message)
        const labels = buttons.map(({ label }) => `[${label}]`).join(' ')
        const texts = message.alerts
          .filter(isTrouble)
          .map(({ problem, description }): Reading => [face, problem?.lines.join(LINE_BREAK) ?? description])
        return [[face.startsWith('webhook') ? 'webhook title' : 'title', message.title], ...texts, ['buttons', labels]]
      }),
    )
  }

  #listUnread(posts) {
    return posts.filter(({ message }) => message.alerts.some(isTrouble) && !this.#read.has(message))
  }
}

/** Gives each text one line, which begins with the faces that show it. */
export function formatEntry(name: string, readings: readonly Reading[]): string {
  const shown = readings.filter(([, text]) => text !== '')
  const lines = [...Map.groupBy(shown, ([, text]) => text)].map(
    ([text, same]) => `${[...new Set(same.map(([face]) => face))].join(', ')}: ${text}`,
  )
  return [`## ${name}`, ...lines].join('\n')
}
