import { expect, it, onTestFinished } from 'vitest'
import { run } from '../../test/faces/command-line.ts'
import { call, startTestServer } from '../../test/faces/serving.ts'

it.each([
  ['setup updates', 'ssh'],
  ['setup --skip page,updates', 'ssh'],
  ['lab ups silent', 'no-reply'],
])('the error for `%s` names %s', async (command, current) => {
  expect(await run(command.split(' '))).toMatchObject({
    code: 64,
    err: expect.stringContaining(`is now called ${current}.`),
  })
})

it('another unknown step of `setup` gets the list of steps', async () => {
  expect(await run(['setup', 'patches'])).toMatchObject({ code: 64, err: expect.stringContaining('proxmox, hosts') })
})

it.each(['events', 'events/stream'])('/api/v1/%s refuses ?intent= and names ?operation=', async (path) => {
  const served = await startTestServer()
  onTestFinished(() => served.close())
  expect(await call(served.socketPath, 'GET', `/api/v1/${path}?intent=plan-9`)).toMatchObject({
    status: 400,
    body: { error: { sentence: 'The parameter `intent` is now called `operation`.' } },
  })
})
