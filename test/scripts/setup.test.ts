import { spawnSync } from 'node:child_process'
import { cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'

const NODE = `node_modules/node-linux-${process.arch}`

/** Like the real npm, this one exits with 0 when an optional package could not be downloaded. */
const NPM = `#!/bin/sh
rm -rf node_modules && mkdir -p node_modules
[ "$FAULT" = killed ] && kill -KILL $$
[ "$FAULT" = no-node ] && exit 0
mkdir ${NODE} && echo '{}' > ${NODE}/package.json
`

function freshClone() {
  const folder = mkdtempSync(join(tmpdir(), 'set-up-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  mkdirSync(join(folder, 'scripts'))
  cpSync(new URL('../../scripts/setup.mjs', import.meta.url), join(folder, 'scripts/setup.mjs'))
  const packages = {
    [NODE]: { optional: true, os: 'linux', cpu: process.arch },
    'node_modules/for-another-processor': { optional: true, os: ['linux'], cpu: ['s390x'] },
    'node_modules/for-another-libc': { optional: true, os: ['linux'], cpu: [process.arch], libc: ['other'] },
  }
  writeFileSync(join(folder, 'package-lock.json'), JSON.stringify({ packages }))
  writeFileSync(join(folder, 'npm'), NPM, { mode: 0o755 })
  const setUp = (FAULT = '') => {
    const env = { PATH: `${folder}:${process.env.PATH}`, FAULT }
    return spawnSync(process.execPath, [join(folder, 'scripts/setup.mjs')], { env, encoding: 'utf8' })
  }
  return { folder, setUp }
}

const INSTALLS = { status: 0, stderr: expect.stringContaining('Setting up') }
const DOES_NOTHING = { status: 0, stderr: '' }

test.for([
  ['killed', 'ended with SIGKILL'],
  ['no-node', `could not install node-linux-${process.arch}`],
] as const)('a set-up that failed (%s) says why, and the next run repairs it', ([fault, reason]) => {
  const { setUp } = freshClone()
  expect(setUp(fault)).toMatchObject({ status: 1, stderr: expect.stringContaining(reason) })
  expect(setUp()).toMatchObject(INSTALLS)
  expect(setUp()).toMatchObject(DOES_NOTHING)
})

test('a set-up that counted as finished without Node runs again', () => {
  const { folder, setUp } = freshClone()
  expect(setUp()).toMatchObject(INSTALLS)
  rmSync(join(folder, NODE), { recursive: true })
  expect(setUp()).toMatchObject(INSTALLS)
  expect(setUp()).toMatchObject(DOES_NOTHING)
})
