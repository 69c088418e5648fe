import { spawn, spawnSync } from 'node:child_process'
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { afterAll, beforeEach, expect } from 'vitest'
import { buildRoleCommands } from '../../../src/core/audit/access/role-commands.ts'

// Importing this file gives each test a new fake Proxmox node, on which it can run install.sh.
const here = fileURLToPath(new URL('.', import.meta.url))
export const script = join(here, '../../../deploy/lxc/install.sh')
export const folder = mkdtempSync(join(tmpdir(), 'watchdog-lxc-'))
afterAll(() => rmSync(folder, { recursive: true, force: true }))

const has = (program) => spawnSync(program, ['--version']).error === undefined
export const why = has('dpkg-deb') && has('script') ? '' : ': dpkg-deb or script of util-linux is missing'
export const arch = spawnSync('dpkg', ['--print-architecture'], { encoding: 'utf8' }).stdout?.trim()

/** Builds an empty package. The installation of the real one is tested in deb.test.ts. */
export function build({ name = 'proxmox-watchdog', version = '0.2.0', made = arch } = {}) {
  const content = join(folder, 'content/DEBIAN')
  mkdirSync(content, { recursive: true })
  const control = {
    Package: name,
    Version: version,
    Architecture: made,
    Maintainer: 'a <a@example.com>',
    Description: 'a',
  }
  writeFileSync(
    join(content, 'control'),
    Object.entries(control)
      .map((pair) => `${pair.join(': ')}\n`)
      .join(''),
  )
  const file = join(folder, `${name}_${version}_${made}.deb`)
  spawnSync('dpkg-deb', ['--build', '-Znone', join(folder, 'content'), file])
  return file
}
export const file = why === '' ? build() : ''

/** The fake node on which the stand-ins for Proxmox's commands operate. See node/proxmox.sh. */
export let node = ''
beforeEach(() => {
  node = mkdtempSync(join(folder, 'node-'))
  mkdirSync(join(node, 'guests'))
  const templates = ['12.12-1', '13.6-1'].map(
    (version) => `debian-${version.slice(0, 2)}-standard_${version}_${arch}.tar.zst`,
  )
  have({
    nodes: ['pve1', 'pve2'],
    storages: [
      'ceph rbd rootdir,images active',
      'local dir vztmpl,iso,backup active',
      'local-lvm lvmthin rootdir,images active',
    ],
    bridges: ['vmbr0', 'vmbr1'],
    templates: [],
    offered: [],
    published: ['alpine-3.22-default_20250617_amd64.tar.xz', ...templates],
    faults: [],
    log: [],
    'role-commands': rolesOf('views'),
    'role-commands-after': rolesOf('views', 'journals'),
  })
})
const rolesOf = (...features) => buildRoleCommands({ features, user: 'watchdog@pve', token: 'watchdog', major: 9 })
export const read = (name) => readFileSync(join(node, name), 'utf8')
export function have(files) {
  for (const [name, lines] of Object.entries(files))
    writeFileSync(join(node, name), lines.map((line) => `${line}\n`).join(''))
}
export const guest = (id) =>
  existsSync(join(node, 'guests', id)) ? readFileSync(join(node, 'guests', id), 'utf8') : undefined
export const ours = 'type: lxc\nhostname: dog\ntags: a;proxmox-watchdog\n'
export const changes = () =>
  readFileSync(join(node, 'log'), 'utf8').match(/^(?:pct (?!status|config)|pveam (?:update|download)).*/gm) ?? []

/** The second folder keeps the installer from changing this machine's packages. */
export const STAND_INS = `${here}node:${here}busy-dpkg`
const environment = (more = {}) => ({ NODE: node, PATH: `${STAND_INS}:/usr/bin:/bin`, TERM: 'dumb', ...more })
const joined = (text) => text.replace(/\s*\n\s*/g, ' ')

export function install(args, env = {}, from = script) {
  const { status, stdout, stderr } = spawnSync('bash', [from, ...args], { env: environment(env), encoding: 'utf8' })
  const wide = `${stdout}${stderr}`.split('\n').filter((line) => line.length > 80 && !/^\+|\S{60}/.test(line))
  expect(wide).toEqual([])
  return { status, out: joined(stdout), err: joined(stderr) }
}

const PROMPT = /: $|\[Y\/n\] $/

/** Runs the installer on an 80-column terminal, and types the next of `answers` whenever its output matches `until`. */
export function converse(args, answers, { until = PROMPT, from = `${script} --package ${file}`, env = {} } = {}) {
  const command = ['stty cols 80 && exec bash', from, ...args].join(' ')
  const child = spawn('script', ['-qec', command, '/dev/null'], { env: environment({ SHELL: '/bin/sh', ...env }) })
  let [out, seen] = ['', 0]
  child.stdout.on('data', (data) => {
    out += data
    if (!until.test(out.slice(seen))) return
    seen = out.length
    child.stdin.write(answers.shift() ?? '\x04')
  })
  return new Promise((resolve) => {
    child.on('close', (status) =>
      resolve({ status, out: out.replaceAll('\r', '').replace(/ +$/gm, ''), left: answers }),
    )
  })
}
