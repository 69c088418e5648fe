import { expect, onTestFinished, test, vi } from 'vitest'
import { TransactionRunner } from '../../../../src/engine/alerting/transaction-runner.ts'
import { GuestOrderService } from '../../../../src/engine/guests/orders.ts'
import { deepTest } from '../../../support/sampling.ts'
import { MINUTE } from '../../setup.ts'
import { CHECKED, open } from '../applications/night.ts'
import { Phone } from './phone.ts'

const CHANNELS = [
  { name: 'ntfy', type: 'ntfy', topic: 'lab', answerTopic: 'answers', token: { env: 'TOKEN' }, buttons: 'repair' },
  { name: 'telegram', type: 'telegram', token: { env: 'TOKEN' }, chats: [42], buttons: 'repair' },
]

/** Lets a guest fail, and waits for the first buttons on both channels. */
async function fail(kind, { restart = false, fields = {} } = {}) {
  const phones = {}
  const prepare = (site) => Object.assign(phones, { phone: new Phone(site, 'telegram'), ntfy: new Phone(site, 'ntfy') })
  const sections = { channels: CHANNELS, guests: { restart: false } }
  const night = { ...(await open({ guests: [{ ...CHECKED, restart }] }, { prepare, sections })), ...phones }
  await night.wait(5)
  night.act(kind, fields)
  await night.wait(20, () => night.phone.buttons.length > 0 && night.ntfy.buttons.length > 0)
  async function press(label) {
    night.phone.press(label)
    await night.wait(0.5)
  }
  return { ...night, press }
}

/** Calls `interfere` after a press has passed its first checks. It returns the gate that the order then gets. */
function interceptOrder(interfere) {
  const { run } = GuestOrderService.prototype
  vi.spyOn(GuestOrderService.prototype, 'run').mockImplementationOnce(async function (order, request, gate) {
    return run.call(this, order, request, await interfere(gate))
  })
  onTestFinished(() => vi.restoreAllMocks())
}

test('a key does nothing on another channel', async () => {
  const { phone, ntfy, wait, requests } = await fail('guest-oom')
  ntfy.send(phone.buttons[1].key)
  await wait(0.5)
  expect([requests(), ntfy.answers]).toEqual([[], []])
})

test('a remedy is not sent if the use of its key cannot be stored', async () => {
  const { phone, press, requests } = await fail('guest-oom')
  interceptOrder((gate) => () => {
    vi.spyOn(TransactionRunner.prototype, 'run').mockReturnValueOnce({ ok: false, sentence: 'The disk is full.' })
    return gate()
  })
  await press('Start guest')
  expect([requests(), phone.answers]).toEqual([[], [expect.stringContaining('cannot save')]])
})

test('a pause that begins while a press is checked stops its remedy', async () => {
  const { phone, press, requests, daemon } = await fail('guest-oom')
  interceptOrder(async (gate) => {
    await daemon().order({ order: 'pause', target: '*', by: 'anna', reason: 'work', forMs: 60 * MINUTE })
    return gate
  })
  await press('Start guest')
  expect([requests(), phone.answers]).toEqual([[], [expect.stringContaining('is paused')]])
})

deepTest('a restart that has begun is not reported as cancelled', async () => {
  const { phone, press, wait, requests } = await fail('application-die', { restart: true })
  await wait(10, () => requests().length > 0)
  await press('Cancel the restart')
  expect(phone.answers).toEqual([expect.stringContaining('too late')])
})

test('a remedy that has not helped ends the acknowledgement', async () => {
  const fields = { state: 'io-error' }
  const { phone, press, wait, act } = await fail('guest-freeze', { fields })
  await press('Acknowledge')
  phone.press('Resume VM')
  await wait(1, () => phone.answers.length > 1)
  act('guest-freeze', fields)
  await wait(12)
  expect(phone.rings.at(-1).text).toContain('not helped')
  expect(phone.rings.at(-1).text).not.toContain('Acknowledged by')
})
