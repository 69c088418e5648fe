import { expect, onTestFinished, test } from 'vitest'
import { REPORT_DAYS } from '../../../../src/config/schema/report.ts'
import { Audience, settingsWith } from '../../problems/audience.ts'
import { THREE_NODES } from '../night.ts'
import { MINUTE_MS, Site } from '../site.ts'

test('the weekly report of a real daemon names what happened, counts what is silenced, and is sent once', async () => {
  const site = new Site({ ...THREE_NODES, settings: settingsWith() }, 1)
  onTestFinished(() => site.watchdog.close())
  const due = new Date(site.epochMs + 15 * MINUTE_MS)
  const at = `${due.getHours()}:${String(due.getMinutes()).padStart(2, '0')}`
  site.watchdog.sections = { report: { weekly: true, day: REPORT_DAYS[due.getDay()], at } }
  const audience = new Audience()
  audience.listen(site)
  const reports = () => audience.arrivals.filter(({ message }) => message.kind === 'report')

  await site.pass(MINUTE_MS)
  site.act({ kind: 'hang', host: 'pve2' })
  await site.pass(14 * MINUTE_MS)
  site.act({ kind: 'strip-offline', strip: site.strip.name })
  const silence = { matchers: ['alertname=~".+"'], forMs: 60 * MINUTE_MS, by: 'anna', comment: '' }
  site.watchdog.daemon?.alerting?.createSilence(silence)
  // The report is built in many steps, and virtual time passes between them.
  await site.pass(10 * MINUTE_MS, () => reports().length > 0)
  expect(reports().map(({ channel }) => channel)).toEqual(['discord'])
  const text = reports()[0]?.text ?? ''
  expect(text.trim().split(/\s+/).length).toBeLessThanOrEqual(200)
  expect(text).toMatch(/^📋 Week \d+: \d+ things? needs? attention\.\n(?:- .*\n)*- If /)
  expect(text).toMatch(/\d+ alerts? (is|are) ignored or silenced\./)
  expect(text).toContain(
    'Recovery is proved for 1 of 3 hosts (not pve1 and pve3). 3 hosts would not be power-cycled now.',
  )
  expect(text).toContain('The site comes back by itself after a power failure.')
  expect(text).toMatch(/This week: pve2 went down on \w+day and was back after \d+ min\./)

  site.kill(5_000)
  await site.pass(11 * MINUTE_MS)
  expect(reports()).toHaveLength(1)
})
