import { expect, test } from 'vitest'
import recorded from '../../../../test/fixtures/pve/services-without-pvestatd.json' with { type: 'json' }
import { listStartableDaemons } from '../../../core/cluster/daemons.ts'
import { readServices } from './services.ts'

const services = readServices(recorded.data) ?? []

test('the killed pvestatd of a real lone node can be started, although its corosync does not run', () => {
  expect(listStartableDaemons(services, false)).toEqual(['pvestatd'])
  expect(listStartableDaemons(services, true)).toEqual([])
})

test.each(['masked', 'disabled'])('a failed daemon that is %s cannot be started', (unitState) => {
  const turnedOff = services.map((service) => ({ ...service, unitState }))
  expect(listStartableDaemons(turnedOff, false)).toEqual([])
})
