import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { Client } from './client.ts'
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
