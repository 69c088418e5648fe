import { spawnSync } from 'node:child_process'
import { expect, test } from 'vitest'

const LAST_RESORT = new URL('./fatal-errors.ts', import.meta.url).href
const LOG = new URL('./log.ts', import.meta.url).href

function run(lines: string) {
  const source = `
    import { forceExitAfter, exitOnInternalError, ignoreOutputErrors } from '${LAST_RESORT}'
    import { createLog } from '${LOG}'
    ${lines}`
  return spawnSync(process.execPath, ['--input-type=module', '-e', source], { encoding: 'utf8', timeout: 30_000 })
}

const CLUMSY = `
  setInterval(() => {}, 1000)
  exitOnInternalError(createLog('info'))
  const clumsy = () => { throw Object.assign(new Error('clumsy'), { password: 'hunter2' }) }`

test('an uncaught error ends the process and logs its stack trace, but none of its other properties', () => {
  const { status, stdout, stderr } = run(`${CLUMSY}; setTimeout(clumsy, 1)`)
  expect(status).toBe(70)
  const entry = JSON.parse(stdout)
  expect(entry.trace).toContain('clumsy')
  expect(stdout + stderr).not.toContain('hunter2')
})

test('an unhandled promise rejection ends the process', () => {
  const { status, stdout, stderr } = run(`${CLUMSY}; void Promise.resolve().then(clumsy)`)
  expect(status).toBe(70)
  expect(stdout).toContain('clumsy')
  expect(stdout + stderr).not.toContain('hunter2')
})

test('the process is forced to exit if its shutdown hangs', () => {
  expect(run('setInterval(() => {}, 1000); forceExitAfter(50)').status).toBe(70)
  expect(run('setInterval(() => {}, 1000); process.exitCode = 0; forceExitAfter(50)').status).toBe(0)
  expect(run('forceExitAfter(60_000)').status).toBe(0)
})

test('the process keeps running when the reader of its log goes away', () => {
  const source = `ignoreOutputErrors(); const log = createLog('info')
    process.stdout.destroy = () => {}
    process.stdout.emit('error', Object.assign(new Error('write EPIPE'), { code: 'EPIPE' }))
    log.info('still here'); process.exitCode = 7`
  expect(run(source).status).toBe(7)
})
