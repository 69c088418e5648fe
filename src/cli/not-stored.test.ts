import { expect, onTestFinished, test } from 'vitest'
import { FakeDaemon } from '../../test/faces/fake-daemon.ts'
import { startTestServer } from '../../test/faces/serving.ts'
import type { UpdatesControl } from '../ports/updates.ts'
import { pauseCommand } from './commands/pause.ts'
import { updatesCommand } from './commands/updates.ts'
import { NULL_CLI } from './reference.ts'

const ANSWER = { ok: true, code: 'not-stored', sentence: 'This is in effect but not stored.' }

test.each([
  ['pause', pauseCommand, []],
  ['updates pause', updatesCommand, ['pause']],
])(
  '%s reports that its request was not stored, and exits with the code for an unusable state',
  async (_, command, args) => {
    const updates = () => ({ order: async () => ANSWER }) as unknown as UpdatesControl
    const served = await startTestServer(Object.assign(new FakeDaemon(), { answer: () => ANSWER, updates }))
    onTestFinished(() => served.close())
    const said: string[] = []
    await command({
      terminal: { ...NULL_CLI.terminal, err: (text) => void said.push(text), columns: () => 0 },
      env: {},
      globalOptions: () => ({ stateDirectory: served.directory }),
      setExitStatus: (exit) => void said.push(exit),
    }).parseAsync(args, { from: 'user' })
    expect(said).toEqual([expect.stringContaining('not stored'), 'state'])
  },
)
