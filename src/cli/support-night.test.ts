import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { VERSION } from '../version.ts'
import { Client } from './client.ts'
import { planCommand } from './commands/plan.ts'
import { NULL_CLI } from './reference.ts'
import { reportNight } from './support-night.ts'

const RELEASED_FILE = new URL('../../test/fixtures/nights/lab-dry-run-hang-and-power-failure.json', import.meta.url)

test('support writes no file if an older watchdog, which always adds the sentences, is still running', async () => {
  const stateDirectory = mkdtempSync(join(tmpdir(), 'support-'))
  onTestFinished(() => rmSync(stateDirectory, { recursive: true }))
  const file = join(stateDirectory, 'night.json')
  const value = JSON.parse(readFileSync(RELEASED_FILE, 'utf8'))
  using _call = vi.spyOn(Client.prototype, 'call').mockResolvedValue({ ok: true, value })
  const err = vi.fn()
  const cli = { ...NULL_CLI, terminal: { ...NULL_CLI.terminal, err }, globalOptions: () => ({ stateDirectory }) }
  expect(await reportNight(cli, file, {})).toBe('no')
  expect(err).toHaveBeenCalledWith(expect.stringContaining('Restart'))
  expect(existsSync(file)).toBe(false)
})

test('support marks a decision that it cannot replay, and plan does not call it different', async () => {
  const stateDirectory = mkdtempSync(join(tmpdir(), 'support-'))
  onTestFinished(() => rmSync(stateDirectory, { recursive: true }))
  const file = join(stateDirectory, 'night.json')
  const value = { ...JSON.parse(readFileSync(RELEASED_FILE, 'utf8')), watchdogVersion: VERSION }
  value.decisions[0].outcomes = [{ code: 'refused', guards: ['outlet-name-mismatch'], sentence: 'It is misnamed.' }]
  using _call = vi.spyOn(Client.prototype, 'call').mockResolvedValue({ ok: true, value })
  const out = vi.fn()
  const cli = { ...NULL_CLI, terminal: { ...NULL_CLI.terminal, out }, globalOptions: () => ({ stateDirectory }) }
  expect(await reportNight(cli, file, { sentences: true })).toBe('ok')
  expect(out.mock.lastCall?.[0]).toContain('1 decision cannot be replayed')
  await planCommand(cli).parseAsync([file], { from: 'user' })
  expect(out.mock.lastCall?.[0]).toContain('not replayable\n  then  refused (outlet-name-mismatch)')
  expect(out.mock.lastCall?.[0]).toContain('none would now be different.\n1 decision could not be replayed')
})
