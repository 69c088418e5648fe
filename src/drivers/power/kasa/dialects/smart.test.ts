import { expect, test } from 'vitest'
import { smartDialect } from './smart.ts'

const STRIP = { device_id: 'A1', type: 'SMART.TAPOPLUG', model: 'P300' }
const child = (position: number, id = `A10${position}`) => ({ device_id: id, position, device_on: true })
const describe = (info: object, list: object[], sum = list.length) =>
  smartDialect.readSysinfo({ ...STRIP, ...info }, async () => ({ ok: true, value: { child_device_list: list, sum } }))

test('a strip that reports a state of its own is still not switched as a whole', async () => {
  expect(await describe({ device_on: true }, [child(2), child(1)])).toMatchObject({
    value: { outlets: [{ target: { childId: 'A101' } }, { target: { childId: 'A102' } }] },
  })
})

test.each([
  ['is empty', [], 3],
  ['repeats its first page', [child(1)], 2],
  ['skips a position', [child(1), child(3)], 2],
  ['has one id twice', [child(1), child(2, 'A101')], 2],
  ['is longer than announced', [child(1), child(2)], 1],
  ['never ends', [child(1)], 1e9],
])('an outlet list that %s is rejected entirely', async (_, list, sum) => {
  expect(await describe({}, list, sum)).toMatchObject({ code: 'malformed-answer' })
})

test('a bulb is not a plug, although it can be turned off', async () => {
  expect(await describe({ type: 'SMART.TAPOBULB', model: 'L530', device_on: true }, [])).toMatchObject({
    code: 'not-supported',
  })
})

test('a state that is not a boolean is unknown', async () => {
  expect(await describe({ model: 'P110', device_on: 0 }, [])).toMatchObject({
    value: { outlets: [{ state: 'unknown' }] },
  })
})
