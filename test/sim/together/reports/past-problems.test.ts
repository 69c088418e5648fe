import { expect, test } from 'vitest'
import { DAY_MS } from '../../../../src/core/time.ts'
import { loadPastProblems } from '../../../../src/http/page/past-problems.ts'
import { loadProblemReport } from '../../../../src/http/page/problem-report.ts'
import { INSIDE, LONE, open } from '../guest-night.ts'

async function ask({ site, wait }, question) {
  let answer: unknown
  void site.ask('the page', question).then((value) => (answer = value))
  await wait(2, () => answer !== undefined)
  return answer
}

const afterDays = (days: number) => (daemon) =>
  loadPastProblems(
    new Proxy(daemon, {
      get(_, key) {
        if (key === 'now') return () => ({ ...daemon.now(), wallMs: daemon.now().wallMs + days * DAY_MS })
        return daemon[key]?.bind?.(daemon) ?? daemon[key]
      },
    }),
  )

test('a power cycle is one line that opens its problem, and is listed for 30 days, also after a restart', async () => {
  const night = await open(LONE)
  night.act('hang', { host: 'pve1' })
  await night.wait(7)
  night.site.kill(5_000)
  const past = await ask(night, afterDays(29))
  expect(past).toMatchObject({
    problems: [
      {
        sentence: expect.stringMatching(/^pve1 stopped responding, 4 guests back after \d min$/),
        repair: 'power-cycled',
      },
    ],
    repaired: 'In 30 days, the watchdog brought back 1 host and 1 guest.',
  })
  expect((await ask(night, (daemon) => loadProblemReport(daemon, past.problems[0].id))).title).toMatch(/^pve1 is back/)
  expect(await ask(night, afterDays(31))).toEqual({ problems: [], repaired: expect.stringContaining('no repairs') })
})

test('guests that start at boot are back after a crash, but are not counted as repairs', async () => {
  const prepare = ({ cluster }) => {
    for (const guest of cluster.guests) guest.onboot = guest.running
  }
  const night = await open(INSIDE, { prepare })
  night.crash()
  await night.wait(5)
  expect(await ask(night, loadPastProblems)).toMatchObject({
    problems: [{ sentence: 'pve1 crashed, 5 guests back after 2 min', repair: undefined }],
    repaired: 'In 30 days, the watchdog made no repairs.',
  })
})
