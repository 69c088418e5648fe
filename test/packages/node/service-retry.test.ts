import { beforeAll, beforeEach, describe, expect, test } from 'vitest'
import { parseNodeReports } from '../../../src/core/cluster/node-reports.ts'
import { NAME, noHost, PveHost } from './pve-host.ts'

const SERVICES = 'pve-cluster pvedaemon pveproxy'

/** The unit restarts and wants what Proxmox's does. Files in /run make its start or its stop fail. */
const buildUnit = (wants: string) => `[Unit]
Wants=${wants}
[Service]
ExecStartPre=/usr/bin/test ! -e /run/broken-%N
ExecStart=/usr/bin/sleep infinity
ExecStop=/usr/bin/test ! -e /run/broken-stop
Restart=on-failure
[Install]
WantedBy=multi-user.target
`

describe.skipIf(noHost !== undefined)('the retry of failed services', () => {
  const node = new PveHost()
  const retry = () => node.must(`systemctl reset-failed '${NAME}-*'; systemctl start --wait ${NAME}-services`)
  const states = async (units: string) => (await node.must(`systemctl is-active ${units} | xargs`)).trim()
  const awaitFailure = (unit: string) => `until systemctl -q is-failed ${unit}; do sleep 0.2; done`
  const outlastStartLimit = () => node.must('sleep 13')
  const ageAttempts = (seconds: number) =>
    node.must(`f=/run/${NAME}/retries-pveproxy; awk '{ print $1 - ${seconds} }' $f >/run/aged; mv /run/aged $f`)

  async function crash(...units: string[]) {
    for (const unit of units)
      await node.must(
        `touch /run/broken-${unit}; systemctl kill --kill-who=main -s KILL ${unit}; ${awaitFailure(unit)}`,
      )
    await outlastStartLimit()
    await node.must('rm /run/broken-*')
  }

  beforeAll(async () => {
    const wants = {
      corosync: '',
      'pve-cluster': 'corosync.service',
      pvedaemon: 'pve-cluster.service',
      pveproxy: 'pvedaemon.service',
    }
    for (const [name, wanted] of Object.entries(wants))
      node.write(`/usr/lib/systemd/system/${name}.service`, buildUnit(wanted))
    await node.install()
    await node.must(
      `mkdir -p /etc/corosync /etc/pve/nodes/pve1; touch /etc/corosync/corosync.conf; systemctl enable ${SERVICES}`,
    )
  })

  beforeEach(async () => {
    node.configure({ SERVICE_RETRY: 'yes' })
    await node.must(`rm -f /run/broken-* /run/${NAME}/retries-*; systemctl reset-failed; systemctl restart ${SERVICES}`)
    // journalctl fails if it has no line to show.
    await node.must(`logger -t ${NAME} next test`)
    await node.journal()
  })

  test('services on which systemd has given up are started in order, and the watchdog hears of it', async () => {
    await crash('pveproxy', 'pvedaemon', 'pve-cluster')
    await retry()
    expect(await states(SERVICES)).toBe('active active active')
    const journal = await node.journal()
    expect(journal).toMatch(/started pve-cluster.*started pvedaemon.*started pveproxy/s)
    expect(parseNodeReports('pve1', journal.split('\n'))).toMatchObject([{ code: 'service-started' }])
  })

  test('a service that a person has stopped stays down, even if the stop has left it failed', async () => {
    await node.must('touch /run/broken-stop; systemctl stop pveproxy; rm /run/broken-stop')
    await outlastStartLimit()
    await retry()
    await node.must('systemctl stop pvedaemon')
    await retry()
    expect(await states(SERVICES)).toBe('active inactive failed')
  })

  test('a service whose stop has failed stays down, even if systemd had restarted it earlier', async () => {
    await node.must('systemctl kill --kill-who=main -s KILL pveproxy')
    await outlastStartLimit()
    await node.must('touch /run/broken-stop; systemctl stop pveproxy; rm /run/broken-stop')
    await outlastStartLimit()
    await retry()
    expect(await node.must('systemctl show --value -p NRestarts pveproxy')).toBe('1')
    expect(await states('pveproxy')).toBe('failed')
  })

  test('a service is started even if its owner has made systemd wait long between restarts', async ({
    onTestFinished,
  }) => {
    const unit = '/usr/lib/systemd/system/pveproxy.service'
    const patience = '[Unit]\nStartLimitIntervalSec=20\nStartLimitBurst=1\n[Service]\nRestartSec=11\n'
    node.write(unit, buildUnit('pvedaemon.service') + patience)
    onTestFinished(async () => {
      node.write(unit, buildUnit('pvedaemon.service'))
      await node.must('systemctl daemon-reload')
    })
    await node.must('systemctl daemon-reload; systemctl reset-failed pveproxy; systemctl restart pveproxy')
    await crash('pveproxy')
    await retry()
    expect(await states('pveproxy')).toBe('active')
  })

  test('`status`, `refresh` and a repair report a mistake in the settings', async () => {
    node.configure({ SERVICE_RETRY: 'maybe' })
    const mistake = 'SERVICE_RETRY must be yes, no or dry-run'
    expect(await node.status()).toContain(mistake)
    await node.host.root(`systemctl start ${NAME}-refresh`)
    expect(await node.journal()).toContain(mistake)
    expect(await states(`${NAME}-refresh`)).toBe('failed')
    for (const command of [
      `systemctl stop pveproxy; ${NAME} listen services`,
      `echo lo >/run/${NAME}/port-in-reset; ${NAME} listen cards || rm /run/${NAME}/port-in-reset`,
    ])
      expect((await node.host.root(command)).output).toContain(mistake)
  })

  test('a retry needs consent, and waits for dpkg, for maintenance and for what a person has stopped', async () => {
    await crash('pveproxy')
    for (const SERVICE_RETRY of ['no', 'dry-run', 'dry-run']) {
      node.configure({ SERVICE_RETRY })
      await retry()
    }
    expect((await node.journal()).match(/would start pveproxy/g)).toHaveLength(1)
    node.configure({ SERVICE_RETRY: 'yes' })
    const lrmStatus = '/etc/pve/nodes/pve1/lrm_status'
    for (const [begin, end] of [
      [`echo '{"mode":"maintenance"}' >${lrmStatus}`, `rm ${lrmStatus}`],
      ['systemctl stop corosync', 'systemctl start corosync'],
      ['systemctl stop pvedaemon', 'systemctl start pvedaemon'],
      ['systemctl disable pveproxy', 'systemctl enable pveproxy'],
    ]) {
      await node.must(`${begin}; ${NAME} services; ${end}`)
      expect(await states('pveproxy'), begin).toBe('failed')
    }
    // dpkg holds its locks until its input ends.
    await node.must(
      `{ until grep -q ":$(stat -c %i /var/lib/dpkg/lock) " /proc/locks; do sleep 0.1; done; ${NAME} services >&2; } | dpkg --set-selections`,
    )
    expect(await states('pveproxy')).toBe('failed')
    await retry()
    expect(await states('pveproxy')).toBe('active')
  })

  test('a run that finds every service running forgets what a dry run has logged', async () => {
    await node.must(`touch /run/${NAME}/would-retry-pveproxy`)
    await retry()
    expect(await node.must(`find /run/${NAME} -name 'would-retry-*'`)).toBe('')
  })

  test('a service that keeps failing gets three attempts a day, with pauses between them', async () => {
    await crash('pveproxy')
    await node.must('touch /run/broken-pveproxy')
    for (const [index, pauseS] of [60, 600, 600].entries()) {
      await retry()
      await outlastStartLimit()
      await retry()
      expect((await node.journal()).match(/attempt \d/g)).toEqual([`attempt ${index + 1}`])
      await ageAttempts(pauseS)
    }
    await node.must('rm /run/broken-pveproxy')
    await retry()
    expect(await node.status()).toMatch(/warning +service-retry +pveproxy has failed \(3 of 3/)
    await ageAttempts(86_400)
    await retry()
    expect(await states('pveproxy')).toBe('active')
  })

  test('the setting turns the timer on, and removing the package leaves nothing of it', async () => {
    await node.must(`${NAME} apply`)
    await expect.poll(() => states(`${NAME}-services.timer`)).toBe('active')
    await node.must(`dpkg --remove ${NAME}`)
    expect(await states(`${NAME}-services.timer`)).toBe('inactive')
    expect(await node.must(`find /etc/systemd -name '${NAME}*'`)).toBe('')
  })
})
