// Preloaded into a watchdog to log each OFF to OFF_FILE, because the strip cannot tell which process sent it.
import { appendFileSync } from 'node:fs'
import { uptime } from 'node:os'
import { KasaDevice } from '../../../src/drivers/power/kasa/device.ts'

const { turnOff } = KasaDevice.prototype
KasaDevice.prototype.turnOff = function (outlet, ...rest) {
  appendFileSync(process.env.OFF_FILE ?? '', `${process.pid} ${outlet} ${uptime() * 1000}\n`)
  return turnOff.call(this, outlet, ...rest)
}
