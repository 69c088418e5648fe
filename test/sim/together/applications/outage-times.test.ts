import { expect, test } from 'vitest'
import { MINUTE_MS } from '../../../../src/core/time.ts'
import { loadPastProblems } from '../../../../src/http/page/past-problems.ts'
import { loadProblemReport } from '../../../../src/http/page/problem-report.ts'
import { Audience } from '../../problems/audience.ts'
import { CHECKED, open } from './night.ts'

test('the outage of an application has one beginning and one length, and its alert keeps its own time', async () => {
  const audience = new Audience()
  const { site, wait, act, daemon } = await open({ guests: [CHECKED] }, { audience })
  await wait(2)
  const diedMs = site.epochMs + site.time.nowMs
  act('application-die')
  await wait(15)
  const revivedMs = site.epochMs + site.time.nowMs
  act('application-revive')
  await wait(5)

  const [ring, allClear] = audience.on('slack', 'post').filter(({ text }) => text.includes('8096'))
  const { startsMs, endsMs, incident } = allClear.message.alerts[0]
  const minutes = Math.round((endsMs - startsMs) / MINUTE_MS)
  expect(startsMs - diedMs).toBeLessThan(MINUTE_MS)
  expect(endsMs - revivedMs).toBeGreaterThanOrEqual(0)
  expect(endsMs - revivedMs).toBeLessThan(MINUTE_MS)
  expect(ring.message.alerts[0].startsMs).toBe(startsMs)
  expect(allClear.text).toContain(`about ${minutes} min`)
  const [row] = (await loadPastProblems(daemon())).problems
  expect(row).toMatchObject({ at: startsMs, sentence: expect.stringContaining(`down for ${minutes} min`) })
  expect((await loadProblemReport(daemon(), incident)).ended).toBe(endsMs)
  const [alert] = daemon().alerting.getProblems(incident).incidents
  expect(alert.startsMs - diedMs).toBeGreaterThan(5 * MINUTE_MS)
})
