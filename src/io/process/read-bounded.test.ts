import { execFileSync, spawn } from 'node:child_process'
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, beforeAll, expect, test } from 'vitest'
import { readFileBounded } from './read-bounded.ts'

let folder: string
beforeAll(() => {
  folder = mkdtempSync(join(tmpdir(), 'watchdog-read-'))
})
afterAll(() => rmSync(folder, { recursive: true }))

const codeOf = (read: () => unknown) => {
  try {
    read()
    return undefined
  } catch (error) {
    const { code, bytes } = error as { code?: string; bytes?: number }
    return bytes === undefined ? code : [code, bytes]
  }
}

test('a file is read completely up to the limit and rejected above it', () => {
  const file = join(folder, 'file')
  writeFileSync(file, 'x'.repeat(200_000))
  expect(readFileBounded(file, 200_000)).toHaveLength(200_000)
  expect(codeOf(() => readFileBounded(file, 199_999))).toEqual(['EFBIG', 200_000])
  truncateSync(file, 2 ** 31)
  expect(codeOf(() => readFileBounded(file, 200_000))).toEqual(['EFBIG', 2 ** 31])
  truncateSync(file, 0)
  expect(readFileBounded(file, 10)).toHaveLength(0)
  expect(readFileBounded('/proc/self/status', 100_000).toString()).toContain('Pid:')
})

test('reading fails for an endless file and for a pipe without data', () => {
  expect(codeOf(() => readFileBounded('/dev/zero', 100_000))).toBe('EFBIG')
  expect(codeOf(() => readFileBounded(folder, 10))).toBe('EISDIR')
  const pipe = join(folder, 'pipe')
  execFileSync('mkfifo', [pipe])
  expect(codeOf(() => readFileBounded(pipe, 10))).toBe('ETIMEDOUT')
})

test('a pipe is read to its end even if the data arrives slowly', async () => {
  const pipe = join(folder, 'slow')
  execFileSync('mkfifo', [pipe])
  const writer = spawn('sh', ['-c', '(sleep 0.1; printf hosts; sleep 0.1; printf :) > "$0"', pipe], { stdio: 'ignore' })
  const ended = new Promise((resolve) => writer.on('exit', resolve))
  expect(readFileBounded(pipe, 10, 60_000).toString()).toBe('hosts:')
  await ended
})
