import { assert, expect, test } from 'vitest'
import { ROUTES } from '../../../../src/api/routes.ts'
import { listOpenRisks } from '../../../../src/api/text/risks.ts'
import { buildRequestPath } from '../../../../src/cli/client.ts'
import { renderReport } from '../../../../src/cli/render/report.ts'
import { renderStatus } from '../../../../src/cli/render/status.ts'
import { renderUpsRehearsal } from '../../../../src/cli/render/ups-rehearsal.ts'
import { renderWhatIfList } from '../../../../src/cli/render/what-if.ts'
import { findConfigurationRisks } from '../../../../src/config/risks/risks.ts'
import { summarizeReturn } from '../../../../src/core/ups/return-risks.ts'
import { createSocketApp, createTcpApp } from '../../../../src/http/apps.ts'
import { createOverviewBuilder } from '../../../../src/http/page/overview.ts'
import { deepTest } from '../../../support/sampling.ts'
import { openSite } from '../open-faults/known-failure.ts'
import type { Site } from '../site.ts'
import type { SiteSpec } from '../sites/traits.ts'
import { Wires } from '../wires.ts'

/** Opens a site whose watchdog is asked through its socket, as the commands do. */
async function openEvening(spec: SiteSpec, prepare?: (site: Site) => void) {
  const opened = await openSite(spec, prepare)
  const { site, wait } = opened
  const ask = async (question: Parameters<Site['ask']>[1]) => {
    let isAnswered = false
    const answer = site.ask('the owner', question).finally(() => {
      isAnswered = true
    })
    await wait(3, () => isAnswered)
    return answer
  }
  const call = (route: keyof typeof ROUTES, id?: number | string) =>
    ask(async (daemon) => {
      const app = createSocketApp({ daemon, closeSignal: new AbortController().signal, onInternalError: console.error })
      const { path, method } = ROUTES[route]
      const body = method === 'POST' ? JSON.stringify({ by: 'anna' }) : undefined
      const headers = { 'content-type': 'application/json' }
      return (await app.request(buildRequestPath(path, { id }), { method, body, headers })).json()
    })
  return { ...opened, ask, call, listIds: async () => listOpenRisks(await call('status')).map(({ id }) => id) }
}

type Evening = Awaited<ReturnType<typeof openEvening>>

deepTest(
  'the printed report says of each risk what would go wrong, and then gives the name that accepts it',
  async () => {
    const { call } = await openEvening({ nodes: '2', ha: 'yes', router: 'guest' })
    const report = await call('report')
    const lines = renderReport(report).split('\n')
    expect(report.riskIds).toContain('next-loss-fences')
    for (const id of report.riskIds) {
      expect(
        lines.find((line) => line.endsWith(` [${id}]`)),
        id,
      ).toMatch(/^- \S+ .{20,}\. \[/)
      expect(lines).not.toContain(`- ${id}`)
    }
  },
)

deepTest('what only `config check`, the audit or the report finds is in the status, and can be accepted', async () => {
  const { ask, call } = await openEvening({ watchdog: 'pair' })
  const print = async (showsAll) =>
    renderStatus(await call('status'), { paint: (_, text) => text, columns: 0 }, showsAll)
  expect(await print(false)).toMatch(/Found by earlier checks\n +\d risks?, which `status --all` lists/)
  expect(await print(true)).toMatch(/Found by earlier checks.*\[etcd-open\]/s)
  expect(await call('ignore', 'etcd-open')).toMatchObject({ ok: true })
  expect(await print(true)).toMatch(/Accepted risks.*\[etcd-open\]/s)

  const found = [...(await call('audit')).findings.map(({ code }) => code), ...(await call('report')).riskIds]
  const printed = await print(true)
  expect(found).toContain('runs-on-cluster')
  for (const id of found) expect(printed.split(`[${id}]`), id).toHaveLength(2)

  const anonymous = await ask(async (daemon) => {
    const access = { settings: () => ({ read: 'everybody' }), logins: async () => ({ identify: () => ({}) }) }
    const incoming = { socket: { remoteAddress: '192.0.2.9' }, headers: {} }
    return (await createTcpApp({ daemon, access }).request(ROUTES.status.path, {}, { incoming })).json()
  })
  expect([anonymous.hosts.length, anonymous.inspectedRisks]).toEqual([3, undefined])
})

deepTest(
  'a node that is expected back makes its peers a risk only while it is away, and without an alert',
  async () => {
    const { site, wait, call, listIds } = await openEvening({ bootSeconds: '590' })
    const isListed = async () => (await listIds()).some((id) => id.startsWith('unrecoverable-host'))
    site.act({ kind: 'break-boot', host: 'pve3', bootCount: 1 })
    site.act({ kind: 'hang', host: 'pve3' })
    await wait(3)
    expect(await isListed()).toBe(true)
    await wait(17)
    expect(await isListed()).toBe(true)
    expect((await call('alerts')).alerts.map(({ name }) => name)).not.toContain('ProxmoxHostUnprotected')
    await wait(16)
    expect(await isListed()).toBe(false)
  },
)

/** Reads every place as the owner would, and returns each all-clear that another place contradicts. */
async function findContradictions({ site, ask, call }: Evening): Promise<string[]> {
  const [status, audit, report] = [await call('status'), await call('audit'), await call('report')]
  const [{ hosts: predictions }, { parts }] = [await call('whatIfAll'), await call('rehearseUps')]
  const overview = await ask((daemon) => createOverviewBuilder(daemon)())
  const plan = await ask((daemon) => summarizeReturn(daemon.state()))
  const canvas = { paint: (_, text) => text, columns: 0 }
  const rehearsal = parts && renderUpsRehearsal(parts, canvas)
  const open = listOpenRisks(status)
  const warnings = [...status.risks, ...status.problems].filter(({ severity }) => severity !== 'info')
  const mayStayOff = /stays? off|leave a host off|could not finish|cannot start, /.test(JSON.stringify(warnings))
  const blocked = predictions.filter(({ recovery }) => recovery.outcome === 'blocked').map(({ host }) => host)
  const elsewhere = [...audit.findings, ...findConfigurationRisks(site.watchdog.configuration())]
  const { sentence: promise } = overview.mode
  const contradictions = {
    'the plan promises a return': mayStayOff && plan?.byItself,
    'the report promises a return': (mayStayOff || !plan?.byItself) && /comes back by itself/.test(report.summary),
    'the rehearsal gives the all-clear': (mayStayOff || !plan?.byItself) && /All checks passed/.test(rehearsal),
    'the page promises a power cycle': /automatically/.test(promise) && blocked.some((host) => !promise.includes(host)),
    'the page has another list': `${overview.risks.map(({ id }) => id)}` !== `${open.map(({ id }) => id)}`,
    'the report gives the all-clear': open.length > 0 && /nothing (else )?needs/.test(report.title),
    'the report ignores the audit':
      open.length === 0 &&
      audit.findings.some(({ severity, accepted }) => severity !== 'info' && !accepted) !==
        /last audit/.test(report.attention),
    'the audit sends a lone node’s watchdog elsewhere':
      status.hosts.length === 1 &&
      /separate machine/.test(JSON.stringify(audit.findings.find(({ code }) => code === 'runs-on-cluster'))),
    'the report omits a risk': open.some(
      ({ severity, sentence }) => severity !== 'info' && !report.attention.join().includes(sentence),
    ),
    'the audit omits a risk':
      !audit.note && open.some(({ sentence }) => !audit.findings.some((each) => each.sentence === sentence)),
    'the status omits a host': blocked.some((host) => !status.risks.some(({ subjects }) => subjects.includes(host))),
    'what-if promises a power cycle': status.risks.some(
      ({ sentence, subjects }) =>
        /cannot be power-cycled/.test(sentence) && subjects.some((host) => !blocked.includes(host)),
    ),
    'what-if counts a risk': open.length === 0 && /\d risk/.test(renderWhatIfList(predictions, canvas)),
    'the audit advises against the timer':
      /hardware timer/.test(JSON.stringify(open)) && /--for-good/.test(JSON.stringify(audit)),
    'a risk has other words elsewhere': open.some(({ code, sentence }) => {
      const same = elsewhere.find((risk) => risk.code === code)
      return same !== undefined && !sentence.startsWith(same.sentence)
    }),
  }
  return Object.entries(contradictions).flatMap(([name, isFound]) => (isFound ? name : []))
}

/** Makes every outlet report that it stays off after a blackout. */
function setOutletsToStayOff({ watchdog }: Site): void {
  const { strip } = Wires.prototype
  const faults = [{ kind: 'stays-off', cause: 'its default state is off' }] as const
  watchdog.replace(Wires.prototype, 'strip', function (settings) {
    const device = strip.call(this, settings)
    const readAll: typeof device.readAll = async (signal) => {
      const result = await device.readAll(signal)
      return result.ok ? { ...result, value: result.value.map((reading) => ({ ...reading, faults })) } : result
    }
    return { ...device, readAll }
  })
}

function writeStages({ watchdog, surroundings, layout }: Site): void {
  const { ups } = surroundings.configure(watchdog.home) as { ups: object }
  watchdog.sections = {
    ups: { ...ups, stayUp: undefined, stages: [{ name: 'all', after: '15m', hosts: layout.nodes }] },
  }
}

deepTest.each<[string, SiteSpec, string, ((site: Site) => void)?]>([
  ['a lone node without a plug', { nodes: '1', watchdog: 'guest', outlets: 'none' }, 'no-reset'],
  ['plugs that stay off after a blackout', { upses: 'one' }, 'outlet-stays-off', setOutletsToStayOff],
  ['a watchdog that the plan stops early', { upses: 'one', watchdog: 'guest' }, 'stays-off', writeStages],
  ['two nodes with HA and their router', { nodes: '2', ha: 'yes', router: 'guest' }, 'next-loss-fences'],
])('with %s, no place contradicts another, and every risk can be accepted', async (_, spec, expected, prepare) => {
  const evening = await openEvening(spec, prepare)
  const { call, listIds } = evening
  expect(await findContradictions(evening)).toEqual([])
  expect(await listIds()).toContain(expected)

  const audited = (await call('audit')).findings.map(({ code }) => code)
  const listed = new Set([...(await listIds()), ...(await call('report')).riskIds])
  for (const id of listed) expect(await call('ignore', id), id).toMatchObject({ ok: true })
  expect(await findContradictions(evening)).toEqual([])
  for (const id of new Set(audited).difference(listed)) expect(await call('ignore', id), id).toMatchObject({ ok: true })
  expect(await listIds()).toEqual([])
  expect((await call('report')).riskIds).toEqual([])
  expect((await call('audit')).findings.filter(({ accepted }) => !accepted)).toEqual([])
  expect(await findContradictions(evening)).toEqual([])
})

test('a risk and its alert are accepted together, which survives a restart and lets no power cycle through', async () => {
  const { site, wait, call, listIds, cuts, refusals } = await openEvening({ watchdog: 'pod' })
  const risk = 'unrecoverable-host.may-run-here'
  const findPlaces = async () => [
    (await listIds()).includes(risk),
    JSON.stringify((await call('status')).problems).includes('would not be recovered'),
  ]
  await wait(14)
  const alert = (await call('alerts')).alerts.find(({ name }) => name === 'ProxmoxHostUnprotected')
  assert(alert !== undefined)
  const rule = await call('ignore', alert.id)
  expect(await findPlaces()).toEqual([false, false])
  await call('endSilence', rule.id)
  expect(await findPlaces()).toEqual([true, true])

  await call('ignore', risk)
  site.kill(1_000)
  await wait(3)
  expect(await findPlaces()).toEqual([false, false])
  expect((await call('silences')).ignored).toMatchObject([{ what: `Risk ${risk} for pve1, pve2 and pve3` }])
  site.act({ kind: 'hang', host: 'pve3' })
  await wait(6)
  expect([cuts(), refusals('pve3')]).toEqual([[], ['may-run-here']])
})
