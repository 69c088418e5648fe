import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { describe, expect, onTestFinished, test } from 'vitest'
import { systemDns } from '../../src/io/dns/system.ts'
import { getGuestSystem } from '../../src/lab/world/cluster/guest-system.ts'
import { DNS, openPihole } from '../sim/together/applications/pihole.ts'
import { SUBJECT_ADDRESS } from '../sim/together/sites/mini-pc.ts'
import { closedPort } from '../sockets/listeners.ts'
import { missingPeers, peerPath } from './find-peer.ts'

const { query } = systemDns
/** A query to a stopped server takes two real seconds, so its result stands for this much virtual time. */
const REUSE_MS = 60_000

/** Opens a site whose guest answers queries as a real dnsmasq does. Each boot of the guest starts that anew. */
async function openWithDnsmasq(restarts?: true) {
  const port = await closedPort()
  const ask = () => query([`127.0.0.1:${port}`], 'localhost', 1)
  let dnsmasq: ChildProcess | undefined
  const kill = async () => dnsmasq?.kill('SIGKILL') && (await once(dnsmasq, 'exit'))
  onTestFinished(async () => void (await kill()))
  async function start() {
    await kill()
    const options = ['--no-daemon', '--conf-file=/dev/null', '--no-resolv', '--bind-interfaces']
    dnsmasq = spawn(peerPath('dnsmasq'), [...options, '--listen-address=127.0.0.1', `--port=${port}`], {
      stdio: 'ignore',
    })
    await expect.poll(() => ask().catch(() => []), { timeout: 20_000 }).toEqual(['127.0.0.1'])
  }

  let bootedMs: number | undefined
  let last: { atMs: number; reply: Promise<readonly string[]> } | undefined
  async function relay({ cluster, time }) {
    const guest = cluster.guests.find(({ addresses }) => addresses.includes(SUBJECT_ADDRESS))
    if (bootedMs !== getGuestSystem(guest).bootedMs) await start()
    bootedMs = getGuestSystem(guest).bootedMs
    if (last === undefined || time.nowMs - last.atMs >= REUSE_MS) last = { atMs: time.nowMs, reply: ask() }
    await last.reply.catch(() => {})
  }
  function prepare(site) {
    const simulate = site.sockets.replace(systemDns, 'query', async (servers, name) => {
      const simulated = await simulate(servers, name)
      if (servers[0] !== SUBJECT_ADDRESS) return simulated
      await new Promise((resolve) => site.standStill(() => relay(site).then(resolve)))
      return last.reply
    })
  }
  return { ...(await openPihole({ restarts, prepare })), freeze: () => dnsmasq.kill('SIGSTOP') }
}

describe.skipIf(missingPeers('dnsmasq'))('Debian’s dnsmasq in a simulated guest', () => {
  test('a dnsmasq that is stopped by a signal rings once, and a press cures it', async () => {
    const { wait, freeze, phone, countReboots } = await openWithDnsmasq()
    freeze()
    await wait(10)
    expect(phone.rings.map(({ text }) => text)).toEqual([expect.stringContaining('no reply to the query')])
    phone.press('Restart guest')
    await wait(15)
    expect([countReboots(), phone.rings.length, phone.posts.at(-1).status]).toEqual([1, 1, 'resolved'])
  })

  test('a dnsmasq that is stopped by a signal is cured by the automatic restart', async () => {
    const { wait, freeze, choose, phone, countReboots } = await openWithDnsmasq(true)
    choose({ do: 'mark-essential', id: `${DNS}/udp`, isEssential: true })
    freeze()
    await wait(25)
    expect([countReboots(), phone.rings.length]).toEqual([1, 0])
    expect(phone.posts.at(-1).text).toMatch(/DNS .* is responding again, after a restart by the watchdog/)
  })
})
