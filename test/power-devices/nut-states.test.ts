import { expect, onTestFinished, test } from 'vitest'
import { nutDriver } from '../../src/drivers/power/nut/driver.ts'
import { NutPduServer } from '../../src/lab/servers/switches/nut-pdu.ts'
import { ADDRESS, createSite } from './rig.ts'
import { LOGIN, SECRET } from './subjects.ts'

// The words are those of NUT's drivers bcmxcp and snmp-ups.
test.for([
  ['On', 'on'],
  ['Off', 'off'],
  ['on/closed', 'on'],
  ['off/open', 'off'],
  ['on with pending', 'on'],
  ['off with pending', 'off'],
  ['pendingOn', 'unknown'],
  ['pendingOff', 'unknown'],
  ['cycling', 'unknown'],
  ['lockon', 'unknown'],
  ['failed and open', 'unknown'],
] as const)('an outlet whose status in NUT is "%s" reads as %s', async ([status, state], { signal }) => {
  class Variant extends NutPduServer {
    override poll(): [string, string][] {
      return super.poll().map(([name, value]) => [name, name.endsWith('.status') ? status : value])
    }
  }
  const server = await new Variant(createSite(), LOGIN).listen(ADDRESS, 0)
  onTestFinished(() => server.stop())
  const { driver: _, ...settings } = server.settings(SECRET)
  const device = await nutDriver.create('pdu', nutDriver.schema.parse({ ...settings, timeout: '60s' }))
  expect(await device.read('1', signal)).toMatchObject({ value: { state } })
})
