import { afterAll, beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { parseNodeReports } from '../../../src/core/cluster/node-reports.ts'
import { NAME, noHost, PveHost } from './pve-host.ts'
import { TrueNas } from './truenas.ts'

describe.skipIf(noHost)('the boot gate under systemd', () => {
  const node = new PveHost()
  const nas = new TrueNas()
  const guests = () => node.must('cat /var/log/guests')
  const patiently = { interval: 300 }

  async function boot(settings: Record<string, string | number>): Promise<string> {
    node.configure({ GATE_INTERVAL: 1, ...settings })
    await node.must('systemctl start test-boot.target')
    expect(await guests()).toBe('startall')
    return node.journal()
  }

  async function bootIntoWaiting(): Promise<void> {
    node.configure({ GATE_INTERVAL: 1, GATE_STORAGES: 'nas', GATE_TIMEOUT: 3600 })
    await node.must(`echo inactive >/etc/nas-state; systemctl --no-block start test-boot.target
      until grep -qs waiting /run/${NAME}/gate; do sleep 0.1; done`)
  }

  beforeAll(async () => {
    await nas.start()
    await node.host.reach(nas.port)
    // Refreshing after each of these many boots would only cost time.
    await node.must(`mkdir /run/systemd/system/${NAME}-refresh.service.d
      printf '[Service]\\nExecStart=\\nExecStart=true\\n' >/run/systemd/system/${NAME}-refresh.service.d/test.conf`)
    await node.install()
  })
  afterAll(() => nas.close())
  beforeEach(async () => {
    Object.assign(nas, { version: 24, redirectsRest: false, middleware: [true] })
    await node.must(`systemctl stop test-boot.target ${NAME}-boot-gate
      until [ "$(systemctl is-active pve-guests)" = inactive ]; do sleep 0.1; done
      systemctl reset-failed; rm -f /run/${NAME}/gate /run/pvesm-hangs; : >/var/log/guests; echo active >/etc/nas-state`)
  })

  test('the boot gate waits neither for storage that is ready nor for storage of other nodes', async () => {
    const log = await boot({ GATE_STORAGES: 'nas elsewhere', GATE_PORTS: `127.0.0.1:${nas.port}` })
    expect(log).toContain('nas reachable (storage active) after 1 attempt\n')
    expect(log).toContain('reachable (port open)')
    expect(parseNodeReports('pve1', log.split('\n'))).toEqual([])
    expect(await node.gauges()).toMatch(/boot_gate_timed_out 0\n[\s\S]*boot_gate_attempts 1\n/)
  })

  test('the boot gate waits for a flapping NAS until it stays up', async () => {
    nas.middleware = [false, true, false, true]
    const log = await boot({ GATE_TRUENAS: `127.0.0.1:${nas.port}` })
    expect(log.match(/\(HTTP.*|everything is ready/g)).toEqual([
      '(HTTP 502)',
      '(HTTP 401) after 2 attempts',
      '(HTTP 502)',
      '(HTTP 401) after 4 attempts',
      'everything is ready',
    ])
  })

  test.each([
    [false, 404],
    [true, 200],
  ])('a TrueNAS without REST is ready once its middleware is (redirect to the UI: %s)', async (redirectsRest, code) => {
    Object.assign(nas, { version: 26, redirectsRest, middleware: [false, true] })
    expect(await boot({ GATE_TRUENAS: `https://127.0.0.1:${nas.port}/` })).toContain(`(HTTP ${code}) after 2 attempts`)
  })

  test('a URL is ready with 2xx, 401 and 403, and with nothing else', async () => {
    const paths = ['/ui/*?a=[1]&b=$(id)', '/api/v2.0/x', '/not-in-allowlist', '/', '/api/none']
    node.configure({ GATE_URLS: paths.map((path) => `https://127.0.0.1:${nas.port}${path}`).join(' ') })
    expect(await node.status()).toMatch(/not ready now: \S+\/ \(HTTP 302\), \S+\/api\/none \(HTTP 404\)\n/)
  })

  test('if storage never becomes ready, the guests start with an alarm that the watchdog understands', async () => {
    node.write('/etc/nas-state', 'inactive')
    const log = await boot({
      GATE_TIMEOUT: 1,
      GATE_STORAGES: 'nas nas-2 typo',
      GATE_PORTS: '127.0.0.1:2049 [::1]:3260',
    })
    const [report] = parseNodeReports('pve1', log.split('\n'))
    expect(report?.code).toBe('boot-gate-timed-out')
    expect(report?.sentence.replace(/\d+ s/, 'N s')).toBe(
      'On pve1, the boot gate gave up after N s, starting the guests anyway; not ready: 127.0.0.1:2049 (no connection), [::1]:3260 (no connection), nas (storage inactive), typo (no such storage).',
    )
    expect(await node.gauges()).toContain('boot_gate_timed_out 1\n')
  })

  test('a pvesm that hangs and ignores SIGTERM does not keep the guests off', async () => {
    node.write('/etc/nas-state', 'hangs')
    expect(await boot({ GATE_TIMEOUT: 1, GATE_STORAGES: 'nas' })).toContain('not ready: nas (pvesm is not responding)')
  })

  test('without curl the ports of URLs are checked, and that is logged', async ({ onTestFinished }) => {
    await node.must('mv /usr/bin/curl /usr/bin/curl.away')
    onTestFinished(async () => void (await node.must('mv /usr/bin/curl.away /usr/bin/curl')))
    const log = await boot({ GATE_TIMEOUT: 1, GATE_URLS: `https://127.0.0.1:${nas.port}/a:b`, GATE_TRUENAS: '::1' })
    expect(log).toMatch(
      /curl is not installed[\s\S]*a:b reachable \(port open\)[\s\S]*not ready: ::1 \(no connection\)$/,
    )
  })

  test.each([
    [{ GATE_URLS: "it's" }, 'Syntax error'],
    [{ GATE_TIMEOUT: '5m' }, 'GATE_TIMEOUT must be a whole number from 1 to 3600'],
    [{ GATE_STORAGE: 'nas' }, 'there is no setting GATE_STORAGE'],
  ])('with bad settings %j the guests start, with an alarm', async (settings, words) => {
    expect(parseNodeReports('pve1', (await boot(settings)).split('\n'))[0]?.sentence).toContain(words)
  })

  test.each(['stop', 'kill --kill-who=main -s KILL'])(
    'after `systemctl %s` of the gate the guests start',
    async (how) => {
      await bootIntoWaiting()
      await node.must(`systemctl ${how} ${NAME}-boot-gate`)
      await expect.poll(() => node.must('systemctl show -P ActiveState pve-guests'), patiently).toBe('active')
      expect(await node.status()).toContain('was stopped after')
    },
  )

  test('a manual start during boot goes through, and an upgrade leaves the gate waiting', async () => {
    await bootIntoWaiting()
    const gate = () => node.must(`systemctl show -p MainPID -p ActiveState ${NAME}-boot-gate`)
    const before = await gate()
    await node.must('pvesh --nooutput create /nodes/localhost/qemu/100/status/start')
    await node.install('1.1')
    expect([await gate(), await guests()]).toEqual([before, 'start'])
    node.write('/etc/nas-state', 'active')
    await expect.poll(guests, patiently).toBe('start\nstartall')
  })

  test('a power-off ends a gate whose pvesm hangs; after a boot that gave up, a power-off stops the guests', async () => {
    await bootIntoWaiting()
    await node.must(
      'echo hangs >/etc/nas-state; until [ -e /run/pvesm-hangs ]; do sleep 0.1; done; echo inactive >/etc/nas-state',
    )
    node.configure({ GATE_STORAGES: 'nas', GATE_TIMEOUT: 1 })
    for (const expected of ['startall', 'startall\nstopall\nstartall']) {
      await node.host.root('systemctl --no-block poweroff')
      await expect.poll(() => node.host.state).toBe('off')
      await node.host.powerOn()
      await expect.poll(guests, patiently).toBe(expected)
      expect(await node.journal()).toContain('boot gate: gave up')
    }
    expect(await node.gauges()).toContain('unclean_boots_total 0\n')
  })
})
