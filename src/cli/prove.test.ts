import { expect, onTestFinished, test, vi } from 'vitest'
import { FakeDaemon } from '../../test/faces/fake-daemon.ts'
import { missingTerminal, onTerminal } from '../../test/faces/on-terminal.ts'
import { startTestServer, until } from '../../test/faces/serving.ts'
import { UpdatingDaemon } from '../../test/faces/updating-daemon.ts'
import { listProblemViews } from '../http/views/problems.ts'
import { outletsCommand } from './commands/outlets.ts'
import { NULL_CLI } from './reference.ts'

async function open<D extends FakeDaemon>(daemon: D) {
  const served = await startTestServer(daemon)
  onTestFinished(() => served.close())
  const verify = async (args: string) => {
    const ended = { exit: '', text: '' }
    const print = (text: string) => {
      ended.text += `${text}\n`
    }
    await outletsCommand({
      terminal: { ...NULL_CLI.terminal, out: print, err: print, columns: () => 0, rows: () => 0 },
      env: {},
      globalOptions: () => ({ stateDirectory: served.directory }),
      setExitStatus: (exit) => Object.assign(ended, { exit }),
    }).parseAsync(['verify', ...args.split(' ')], { from: 'user' })
    return ended
  }
  return { verify, directory: served.directory }
}

async function openCluster() {
  const daemon = new UpdatingDaemon({ meters: false })
  daemon.night.sim.runFor(120_000)
  return { daemon, night: daemon.night, ...(await open(daemon)) }
}

const says = (exit: string, words: RegExp) => ({ exit, text: expect.stringMatching(words) })

test('a recovery test shows its plan or its refusal, and does not begin without confirmation', async () => {
  const { night, verify } = await openCluster()
  const args = 'pve1 --drain --accept-risk --no-wait'
  expect(await verify('pve1 --drain --yes')).toEqual(says('no', /cannot start.*never been verified.*--accept-risk/s))
  expect(await verify(`${args} --plan --yes`)).toEqual(says('ok', /strip\/0 off for 30 s.*app .*may lose power/s))
  expect(await verify(args)).toEqual(says('usage', /pass --yes/))
  expect(night.sim.durable.updateRuns).toEqual({})
})

test.skipIf(missingTerminal)(
  'on a terminal, a recovery test begins only if the name of its host is typed',
  async () => {
    const { night, directory } = await openCluster()
    for (const [answer, status] of [
      ['y', 1],
      ['pve1', 0],
    ] as const) {
      expect(night.sim.durable.updateRuns).toEqual({})
      const line = onTerminal([
        ...'outlets verify pve1 --drain --accept-risk --no-wait --state-directory'.split(' '),
        directory,
      ])
      await until(() => line.output().includes('Type the host name'))
      line.type(`${answer}\r`)
      expect(await line.ended).toBe(status)
    }
    expect(night.run.kind).toMatch(/-test$/)
  },
)

test('a host that a test has cut is shown as planned work with an expected end', async () => {
  const { daemon, night } = await openCluster()
  night.prove({ acceptRisk: true }).until('a missed round', () => (night.sim.state.liveHosts.pve1?.failures ?? 0) > 1)
  expect(listProblemViews(daemon)).toMatchObject([
    { title: 'Planned recovery test of pve1', planned: true, severity: 'info', due: { what: 'done' } },
  ])
})

test.for([
  ['pve1', 'ok', /turn outlet strip\/0 off.*Recovery test finished.*passed the recovery test.*pve1 +passed/s],
  ['pve3', 'unproven', /did not pass. pve2 stopped responding/],
] as const)('following the test of %s ends with the exit status %s', async ([host, exit, words]) => {
  const { night, verify } = await openCluster()
  night.swapPlugs('pve2', 'pve3')
  const following = verify(`${host} --drain --accept-risk --yes`)
  await expect.poll(() => night.run?.kind).toMatch(/-test$/)
  night.settles()
  expect(await following).toEqual(says(exit, words))
})

test('the flags of a test never fall back to a cut under running guests', async () => {
  const daemon = new FakeDaemon()
  const order = vi.spyOn(daemon, 'order')
  const { verify } = await open(daemon)
  for (const flags of ['--plan', '--accept-risk', '--no-wait', '--by-load --accept-risk', '--drain --protected'])
    expect((await verify(`pve1 --yes ${flags}`)).exit).toBe('usage')
  expect(await verify('pve1 --yes --drain')).toEqual(says('no', /setup ssh/))
  expect(order).not.toHaveBeenCalled()
})
