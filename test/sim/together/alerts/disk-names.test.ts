import { expect, test } from 'vitest'
import { loadPastProblems } from '../../../../src/http/page/past-problems.ts'
import { loadProblemReport } from '../../../../src/http/page/problem-report.ts'
import { open } from '../applications/night.ts'

test('the problem of a failing disk ends under the name of that disk, and not of its pool', async () => {
  const { site, wait, daemon } = await open({})
  const findAlert = (name: string) =>
    daemon()
      .alerting.list({ limit: 50 })
      .find(({ labels }) => labels.alertname === name)
  site.act({ kind: 'disk-fail', host: 'pve1', disk: 'sda' })
  await wait(15, () => findAlert('PveZfsErrors') !== undefined)
  await wait(1)
  site.act({ kind: 'disk-replace', host: 'pve1', disk: 'sda' })
  await wait(70, () => ['PveZfsErrors', 'PveDiskFailing'].every((name) => findAlert(name).status === 'resolved'))
  await wait(6)
  expect(await loadProblemReport(daemon(), findAlert('PveZfsErrors').id)).toMatchObject({
    isClosed: true,
    title: expect.stringMatching(/^Disk sda on pve1/),
    runbook: 'pvediskfailing',
  })
  expect((await loadPastProblems(daemon())).problems).toMatchObject([
    { sentence: expect.stringMatching(/^Disk sda on pve1 was failing/) },
  ])
})
