// second-name-server.test.ts runs this in its own network and mount namespace, with the name of a story.
import assert from 'node:assert/strict'
import { type ChildProcess, execFileSync, spawn } from 'node:child_process'
import { Resolver } from 'node:dns/promises'
import { once } from 'node:events'
import { existsSync, readFileSync, writeFileSync } from 'node:fs'
import { createServer } from 'node:net'
import { networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { peerPath } from '../peers/find-peer.ts'
import { AlertSite } from './site/alert-site.ts'
import type { DaemonProcess } from './site/daemon-process.ts'
import { until } from './site/until.ts'

const [FIRST, SECOND] = ['127.0.0.55', '127.0.0.56']
const [OWN, OTHER] = ['192.0.2.1', '192.0.2.9']
const NAME = 'pve1.home.test'
const PORT = 8006
const FAILURE_THRESHOLD = 4

assert.deepEqual(Object.keys(networkInterfaces()), [], 'this program needs a network namespace of its own')
const ip = (command: string) => execFileSync(peerPath('ip'), command.split(' '))
ip('link set lo up')
// Packets for an address of this subnet that no machine has are dropped, as they are for a hung host.
ip('address add 192.0.2.254/32 dev lo')
ip('route add 192.0.2.0/24 dev lo')
const boot = (address: string) => ip(`address add ${address}/32 dev lo`)
const hang = (address: string) => ip(`address delete ${address}/32 dev lo`)
await once(
  createServer((socket) => socket.destroy())
    .listen(PORT, '0.0.0.0')
    .unref(),
  'listening',
)

const site = await AlertSite.open()
const servers: ChildProcess[] = []

function replaceFile(name: string, text: string): void {
  writeFileSync(join(site.directory, name), text)
  execFileSync('mount', ['--bind', join(site.directory, name), `/etc/${name}`])
}

/** Starts a dnsmasq that says that every name without a record or a server in `options` does not exist. */
async function startDnsmasq(address: string, ...options: string[]): Promise<ChildProcess> {
  const common = ['--no-daemon', '--conf-file=/dev/null', '--no-resolv', '--no-hosts', '--bind-interfaces']
  const own = [`--listen-address=${address}`, '--address=/#/', '--host-record=localhost,127.0.0.1']
  const server = spawn(peerPath('dnsmasq'), [...common, ...own, ...options], { stdio: 'ignore' })
  servers.push(server)
  const resolver = new Resolver({ timeout: 200, tries: 1 })
  resolver.setServers([address])
  assert(await until(() => resolver.resolve4('localhost').then(Boolean, () => false)), 'dnsmasq does not answer')
  return server
}

async function stop(server: ChildProcess): Promise<void> {
  if (server.kill('SIGKILL')) await once(server, 'exit')
}

const record = (address: string, name = NAME) => `--host-record=${name},${address}`

function startWatchdog(address: string): Promise<DaemonProcess> {
  const plug = join(site.directory, 'plug')
  writeFileSync(`${plug}.state`, 'on')
  writeFileSync(plug, '#!/bin/sh\n[ "$1" = status ] && exec cat "$0.state"\nprintf %s "$1" > "$0.state"\n', {
    mode: 0o755,
  })
  const probes = [{ tcp: { port: PORT, timeout: '900ms' } }]
  site.configure({
    mode: 'act',
    runsIn: 'none',
    rounds: { interval: '2s', failureThreshold: FAILURE_THRESHOLD },
    recovery: { offHold: '2s', startupGrace: '2s' },
    deviceCheck: '1s',
    references: [{ name: 'gateway', address: '192.0.2.254', probes }],
    powerDevices: [{ name: 'plug', driver: 'command', command: [plug] }],
    hosts: [{ name: 'pve1', address, probes, power: [{ device: 'plug' }] }],
  })
  return site.start()
}

async function startWatching(address: string): Promise<DaemonProcess> {
  boot(OWN)
  const daemon = await startWatchdog(address)
  await daemon.reports('host-up')
  return daemon
}

/** Waits for more rounds than a power cycle needs, and fails if one begins. */
async function expectNoCut(daemon: DaemonProcess, verdict: string): Promise<void> {
  const countRounds = async () =>
    Number(/^proxmox_watchdog_rounds_total (\d+)/m.exec((await daemon.get('/metrics')).text)?.[1])
  const last = (await countRounds()) + FAILURE_THRESHOLD + 3
  assert(await until(async () => (await countRounds()) >= last, 60_000), 'the rounds have stopped')
  assert(!(await daemon.codes()).includes('cycle-begun'), 'the host was power-cycled')
  assert.equal((await daemon.status()).hosts[0]?.verdict, verdict)
}

const expectCut = (daemon: DaemonProcess) => daemon.reports('cycle-begun', undefined, 60_000)

const STORIES: Record<string, () => Promise<unknown>> = {
  async denied() {
    const file = join(site.stateDirectory, 'addresses.json')
    const first = await startDnsmasq(FIRST, record(OWN))
    await startDnsmasq(SECOND)
    await startWatching(NAME)
    assert(await until(() => existsSync(file) && readFileSync(file, 'utf8').includes(OWN), 60_000))
    first.kill('SIGSTOP')
    hang(OWN)
    await expectCut(await site.restart(async () => {}))
  },
  async wildcard() {
    const first = await startDnsmasq(FIRST, record(OWN))
    await startDnsmasq(SECOND, `--address=/home.test/${OTHER}`)
    const daemon = await startWatching(NAME)
    await stop(first)
    await expectNoCut(daemon, 'up')
    hang(OWN)
    await expectCut(daemon)
  },
  async moved() {
    const first = await startDnsmasq(FIRST, record(OWN))
    await startDnsmasq(SECOND, record(OTHER))
    const daemon = await startWatching(NAME)
    first.kill('SIGSTOP')
    boot(OTHER)
    hang(OWN)
    await daemon.reports('probe-broken', ({ sentence }) => sentence.includes(OTHER))
    await expectNoCut(daemon, 'unknown')
    await stop(first)
    await startDnsmasq(FIRST, record(OTHER))
    await daemon.sees(({ hosts }) => hosts[0]?.verdict === 'up', 'the host at its new address')
    boot(OWN)
    hang(OTHER)
    await expectCut(daemon)
  },
  async new() {
    await startDnsmasq(SECOND, record(OTHER))
    boot(OWN)
    await expectNoCut(await startWatchdog(NAME), 'unknown')
  },
  async search() {
    const zone = await startDnsmasq('127.0.0.57', record(OWN))
    await startDnsmasq(FIRST, '--server=/home.test/127.0.0.57', '--cache-size=0')
    writeFileSync(
      join(site.directory, 'resolv.conf'),
      `nameserver ${FIRST}\nsearch home.test\noptions timeout:1 attempts:1\n`,
    )
    const daemon = await startWatching('pve1')
    zone.kill('SIGSTOP')
    hang(OWN)
    await expectCut(daemon)
  },
  async local() {
    const first = await startDnsmasq(FIRST, record(OWN, 'pve1.local'))
    await startDnsmasq(SECOND)
    const daemon = await startWatching('pve1.local')
    await stop(first)
    await startDnsmasq(FIRST)
    hang(OWN)
    await expectCut(daemon)
  },
}

try {
  replaceFile('resolv.conf', `nameserver ${FIRST}\nnameserver ${SECOND}\nsearch .\noptions timeout:1\n`)
  replaceFile('nsswitch.conf', 'passwd: files\ngroup: files\nhosts: files dns\n')
  const story = STORIES[process.argv[2] ?? '']
  assert(story, 'there is no such story')
  await story()
  console.log('done')
} finally {
  for (const server of servers) server.kill('SIGKILL')
  await site.close()
}
