import { execFile } from 'node:child_process'
import { join } from 'node:path'
import { promisify } from 'node:util'
import { expect, test } from 'vitest'
import type { Outcome } from './night.ts'
import { scrambleSource } from './scramble.ts'

/** Each night needs a process of its own, because a module is loaded only once. */
async function play(...args: string[]): Promise<Outcome> {
  const main = join(import.meta.dirname, 'main.ts')
  const { stdout } = await promisify(execFile)(process.execPath, [main, ...args], { maxBuffer: 2 ** 26 })
  return JSON.parse(stdout)
}

test('scrambling changes sentences, but neither codes nor the text that is searched for', () => {
  const source = "report('host-down', 'it is down', 'it is down'); line.startsWith('Linux version ')"
  const [code, first, second, searched] = scrambleSource(source).match(/'.*?'/g) ?? []
  expect([code, searched]).toEqual(["'host-down'", "'Linux version '"])
  expect(new Set([first, second, "'it is down'"]).size).toBe(3)
})

test('with every sentence scrambled, a night has the same actions, alerts and grouping', async () => {
  const [plain, scrambled] = await Promise.all([play(), play('--scrambled')])
  const decisions = plain.decisions.join('\n')
  for (const alert of ['UpdateEnded', 'PveBackupSkipped', 'PveDiskFailing', 'ProxmoxPowerCycle', 'PowerFailureOver'])
    expect(decisions).toContain(`"alertname":"${alert}"`)
  expect(decisions).not.toMatch(/^\d+ (?:never|fault) /m)
  for (const words of ['was rebooting pve3', ', serial ', 'does not respond to', 'power failure']) {
    expect(plain.text).toContain(words)
    expect(scrambled.text).not.toContain(words)
  }
  expect(scrambled.decisions).toEqual(plain.decisions)
})
