import { chmodSync, chownSync, existsSync, lstatSync, mkdirSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs'
import { createServer, type Server } from 'node:http'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, it } from 'vitest'
import { run } from '../../../test/faces/command-line.ts'
import { checkLabSocket, type LabPaths, labDirectory, labPaths, prepareLabDirectory } from './lab-directory.ts'

const isRoot = process.getuid?.() === 0
if (!isRoot) console.warn('skipped: labs of other users: only root can make their folders')
const SOMEBODY = 1234

let base: string
let paths: LabPaths
let socket: string
let server: Server
let asked: number
beforeEach(async () => {
  base = mkdtempSync(join(tmpdir(), 'lab-'))
  paths = labPaths(labDirectory({ XDG_RUNTIME_DIR: base }))
  socket = join(paths.state, 'control.sock')
  asked = 0
  mkdirSync(paths.state, { recursive: true, mode: 0o700 })
  server = createServer((_, outgoing) => {
    asked += 1
    outgoing.end('{}')
  })
  await new Promise<void>((resolve) => server.listen(socket, resolve))
})
afterEach(async () => {
  await new Promise((resolve) => server.close(resolve))
  rmSync(base, { recursive: true, force: true })
})

const foreign = () => {
  const found = checkLabSocket(paths, socket)
  return found.exists ? found.untrustedReason : 'nothing'
}

describe('the lab directory', () => {
  it('a lab directory is trusted if the user owns all of it, and not found if it does not exist', () => {
    expect(foreign()).toBeUndefined()
    rmSync(socket)
    expect(foreign()).toBe('nothing')
  })

  it('a lab directory is not trusted if others can write to it or it is a symbolic link', () => {
    chmodSync(paths.directory, 0o777)
    expect(foreign()).toContain('others can write to it')
    chmodSync(paths.directory, 0o700)
    chmodSync(base, 0o777)
    expect(foreign()).toContain(`any user can write to ${base}`)
    chmodSync(base, 0o1777)
    expect(foreign()).toBeUndefined()
    const linked = labPaths(join(base, 'linked'))
    symlinkSync(paths.directory, linked.directory)
    expect(checkLabSocket(linked, join(linked.state, 'control.sock'))).toMatchObject({
      untrustedReason: expect.stringContaining('it is a symbolic link'),
    })
  })

  it.runIf(isRoot)('a lab directory is not trusted if it or its socket belongs to another user', () => {
    for (const path of [socket, paths.state, paths.directory]) {
      chownSync(path, SOMEBODY, SOMEBODY)
      expect(foreign()).toContain(`${path}`)
      expect(foreign()).toContain(`it belongs to another user (${SOMEBODY})`)
      chownSync(path, 0, 0)
    }
  })

  it.runIf(isRoot)('a lab directory that belongs to another user is neither removed nor written to', () => {
    chownSync(paths.directory, SOMEBODY, SOMEBODY)
    expect(prepareLabDirectory(paths, 'secret')).toContain('cannot be trusted')
    expect([existsSync(socket), existsSync(paths.password)]).toEqual([true, false])
  })

  it('the lab directory is recreated so that only the current user can access it', () => {
    expect(prepareLabDirectory(paths, 'secret')).toBeUndefined()
    expect([existsSync(socket), lstatSync(paths.directory).mode & 0o777]).toEqual([false, 0o700])
  })
})

describe('commands that find no watchdog', () => {
  it.runIf(isRoot)('commands warn about a lab socket of another user and do not connect to it', async () => {
    chownSync(paths.directory, SOMEBODY, SOMEBODY)
    for (const args of [['status'], ['lab', 'hang', 'pve2']]) {
      const { code, err, out } = await run(args, { XDG_RUNTIME_DIR: base })
      expect([args, code !== 0, out]).toEqual([args, true, ''])
      if (args[0] === 'status') expect(err).toContain(`${paths.directory} cannot be trusted`)
    }
    expect(asked).toBe(0)
  })

  it('uninstall-check does not mistake a running lab for the real watchdog', async () => {
    const { code, out } = await run(['uninstall-check'], { XDG_RUNTIME_DIR: base })
    expect([code, out, asked]).toEqual([69, '', 0])
  })
})
