// Loaded into a watchdog before its own code. The strip cannot say who sent an OFF, so each is noted in OFF_FILE.
import { appendFileSync } from 'node:fs'
import { uptime } from 'node:os'
import { KasaDevice } from '../../../src/power-devices/kasa/device.ts'

const { turnOff } = KasaDevice.prototype
KasaDevice.prototype.turnOff = function (outlet, ...rest) {
  appendFileSync(process.env.OFF_FILE ?? '', `${process.pid} ${outlet} ${uptime() * 1000}\n`)
  return turnOff.call(this, outlet, ...rest)
}
