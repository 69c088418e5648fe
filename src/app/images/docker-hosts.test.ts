import { chmodSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { folderWith } from '../../../test/images/strict-registry.ts'
import { readDockerHost, resolveDockerHost } from './docker-hosts.ts'

/** Replaces `ssh` with a script that logs its process ID and then runs `command`. */
function createSshHost(command: string) {
  const folder = folderWith({ ssh: `#!/bin/sh\necho $$ >> "$0.log"\n${command}\n`, 'ssh.log': '' })
  chmodSync(join(folder, 'ssh'), 0o755)
  vi.stubEnv('PATH', `${folder}:${process.env.PATH}`)
  onTestFinished(() => void vi.unstubAllEnvs())
  const entry = { name: 'nas', url: 'ssh://127.0.0.1', keyFile: join(folder, 'key'), forcedCommand: false }
  return {
    host: resolveDockerHost(entry, { stateDirectory: folder, hosts: [] } as never),
    readLog: () => readFileSync(join(folder, 'ssh.log'), 'utf8'),
  }
}

test('an SSH server that has ignored the script gets no session in the next check', async ({ signal }) => {
  const { host, readLog } = createSshHost('exit 0')
  const failure = { sentence: expect.stringContaining('ForceCommand') }
  expect(await readDockerHost(host, signal)).toMatchObject(failure)
  const log = readLog()
  expect(await readDockerHost(host, signal)).toMatchObject(failure)
  expect(readLog()).toBe(log)
})

test('a host that could not be reached is tried again in the next check', async ({ signal }) => {
  const { host, readLog } = createSshHost('exit 255')
  expect(await readDockerHost(host, signal)).toMatchObject({ ok: false })
  const log = readLog()
  await readDockerHost(host, signal)
  expect(readLog()).not.toBe(log)
})

test('cancelling the read of a Docker host ends its SSH client', async () => {
  const { host, readLog } = createSshHost(
    `trap 'echo ended >> "$0.log"' TERM; echo waiting >> "$0.log"; sleep 20 & wait`,
  )
  const stop = new AbortController()
  const result = readDockerHost(host, stop.signal)
  await expect.poll(readLog).toContain('waiting')
  stop.abort()
  expect(await result).toMatchObject({ ok: false })
  await expect.poll(readLog).toContain('ended')
})
