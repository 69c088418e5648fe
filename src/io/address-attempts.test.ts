import { execFileSync } from 'node:child_process'
import { createServer } from 'node:http'
import { Socket } from 'node:net'
import { expect, onTestFinished, test, vi } from 'vitest'
import { MAIN } from '../../test/faces/program.ts'
import { httpCall } from './http-client/call.ts'

test.each([
  [10_000, 2_000, undefined],
  [3_000, 1_000, () => true],
  [600, 250, undefined],
])('a request with a timeout of %i ms tries each address for %i ms', async (timeoutMs, attemptMs, canSend) => {
  const server = createServer((_, response) => response.end())
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
  const connect = vi.spyOn(Socket.prototype, 'connect')
  onTestFinished(() => {
    connect.mockRestore()
    server.close()
  })
  await httpCall({ url: `http://127.0.0.1:${server.address().port}`, timeoutMs, canSend })
  expect(connect.mock.calls.flat(2)[0].autoSelectFamilyAttemptTimeout).toBe(attemptMs)
})

test('libraries try each address for two seconds, even if the program is started without its launcher', () => {
  const script = `import net from 'node:net'; process.on('exit', () => console.log(net.getDefaultAutoSelectFamilyAttemptTimeout()))`
  const output = execFileSync(process.execPath, ['--import', `data:text/javascript,${script}`, MAIN, '--version'])
  expect(String(output)).toMatch(/^2000$/m)
})
