import { execFileSync } from 'node:child_process'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFailed, onTestFinished, test } from 'vitest'
import type { ClusterClient } from '../../src/clients/proxmox/client/cluster-client.ts'
import { GuestAgent } from '../../src/clients/proxmox/guests/agent.ts'
import { buildKernelPanicScript, INSPECT_SCRIPT } from '../../src/clients/proxmox/guests/linux.ts'
import { createVmApi } from '../../src/clients/proxmox/guests/vm-api.ts'
import { buildClusterModel } from '../../src/core/cluster/model.ts'
import { guestSetupScript, WATCHDOG_FEED_SCRIPT } from '../../src/core/guests/setup.ts'
import { failure } from '../../src/core/result.ts'
import { GuestCommands } from '../../src/engine/guests/commands.ts'
import { GuestMonitor } from '../../src/engine/guests/monitor.ts'
import { buildClusterViews, buildGuestConfig, guest, NOW, storage } from '../support/core/cluster/lab.ts'
import { createTestRunner } from '../support/engine/runner.ts'
import { MemoryServiceJournal } from '../support/engine/service-journal.ts'
import { missingPeers, peer } from './find-peer.ts'
import { bootLinux, type Initramfs, makeInitramfs, missingQemu, startQemu } from './qemu.ts'
import { agentFiles, bridge, QemuSocket, systemdFiles } from './qemu-vm.ts'

const missing = missingQemu ?? (process.arch === 'x64' ? undefined : 'the guest agent of this machine is not for x86')
if (missing !== undefined) console.warn(`skipped: watchdogs in QEMU: ${missing}`)

const ORDER = { guest: 'web', by: 'anna' }
const SLOW = { timeout: 900_000 }
const VIRTIO = [
  'virtio',
  'virtio_ring',
  'virtio_pci',
  'virtio_pci_modern_dev',
  'virtio_pci_legacy_dev',
  'virtio_console',
]

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), 'watchdog-qemu-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  return folder
}

/** The monitor and the commands, for a cluster whose only VM is the real one. */
function watching(cluster: ClusterClient, qmp: QemuSocket, watchdog: string) {
  const stopping = new AbortController()
  onTestFinished(() => stopping.abort())
  const { signal } = stopping
  const views = buildClusterViews({
    guests: [guest(100, 'pve1', { name: 'web' })],
    configs: { 'qemu/100': buildGuestConfig({ watchdog }) },
    storages: [storage('pve1', 'local')],
  })
  const unavailable = async () => failure('not-supported', '')
  const expiries: string[] = []
  const vms = createVmApi(cluster, signal)
  const runner = createTestRunner({
    clock: cluster.clock,
    watches: () => [{ cluster: 'home', vms: () => vms } as never],
  })
  const monitor = new GuestMonitor({
    clock: cluster.clock,
    watch: { cluster: 'home', refresh: async () => {}, inspectGuest: unavailable, permissions: unavailable },
    vms,
    runAction: (purpose, { node, vmid }, work) =>
      runner.perform({ purpose, cluster: 'home', request: { ...work, node, vmid } }),
    model: () => buildClusterModel(views, NOW),
    intervalMs: 30_000,
    journal: new MemoryServiceJournal(),
    dispatch: (input) =>
      input.kind === 'noted' && input.code === 'guest-watchdog-expired' && expiries.push(input.sentence),
    alerts: () => ({}),
    log: () => {},
    recovery: () => undefined,
    toHoldTarget: () => ({}),
    findGlobalHold: () => undefined,
    probe: () => expect.unreachable(),
    runsWatchdog: () => false,
    signal,
  })
  const logged = (event: string, index: number) =>
    `Nov 20 18:47:14.${index} pve1 qmeventd[9]: 100: got QMP event: ${event}`
  const inside = new GuestAgent(cluster, { node: 'pve1', vmid: 100 }, signal)
  return {
    monitor,
    expiries,
    commands: new GuestCommands(() => [monitor]),
    logEvents: () => monitor.processJournalLines('pve1', qmp.events.map(logged)),
    run: async (script: string) => expect(await inside.run(script)).toMatchObject({ ok: true }),
  }
}

/**
 * Maps the device in slot 4, sets both of its stages to 50 ticks of 1 ms, and starts it (hw/watchdog/wdt_i6300esb.c).
 */
const ARM = [
  ...['outl 0xcf8 0x80002010', 'outl 0xcfc 0xfeb00000', 'outl 0xcf8 0x80002004', 'outw 0xcfc 2'],
  ...[0, 4].flatMap((timer) => ['writew 0xfeb0000c 0x80', 'writew 0xfeb0000c 0x86', `writel 0xfeb0000${timer} 50`]),
  ...['outl 0xcf8 0x80002068', 'outb 0xcfc 2'],
]

test.skipIf(missing).for([
  ['reset', 'RESET', 'was reset by its watchdog: qmeventd logged'],
  ['pause', 'STOP', 'was paused by its watchdog: QEMU reports'],
] as const)('the expiry of QEMU’s i6300esb with action %s is reported once', async ([action, event, words]) => {
  const folder = newFolder()
  const [qmp, qtest] = [new QemuSocket(join(folder, 'qmp')), new QemuSocket(join(folder, 'qtest'))]
  // Firmware that only halts, and so leaves the PCI bus to the test.
  writeFileSync(join(folder, 'bios'), Buffer.alloc(65_536, 0xf4))
  const sockets = ['-qmp', `unix:${qmp.path}`, '-qtest', `unix:${qtest.path}`]
  const device = ['-device', 'i6300esb,addr=4', '-watchdog-action', action]
  onTestFinished(startQemu(['-bios', join(folder, 'bios'), ...device, ...sockets]).stop)
  await qmp.execute('qmp_capabilities')
  const { monitor, expiries, logEvents } = watching(bridge({ qmp }), qmp, `action=${action}`)

  await qmp.execute('system_reset')
  await expect.poll(() => qmp.events).toContain('RESET')
  await monitor.poll()
  logEvents()
  expect(expiries).toEqual([])

  await qtest.write(ARM.join('\n'))
  await expect.poll(() => qmp.events.join()).toContain(`WATCHDOG,${event}`)
  await monitor.poll()
  logEvents()
  expect(expiries).toEqual([expect.stringContaining(words)])
})

async function bootGuest({ init, modules = [], files }: Initramfs, args: readonly string[] = []) {
  const folder = newFolder()
  const [qmp, agent] = [new QemuSocket(join(folder, 'qmp')), new QemuSocket(join(folder, 'agent'))]
  const initramfs = makeInitramfs(folder, {
    init: `modprobe -a virtio_pci virtio_console softdog\n${init}`,
    modules: [...VIRTIO, 'watchdog', 'softdog', 'i6300esb', ...modules],
    files: { ...agentFiles(), ...files },
  })
  const machine = bootLinux(initramfs, [
    ...['-device', 'i6300esb', '-qmp', `unix:${qmp.path}`, '-chardev', `socket,id=agent,path=${agent.path}`],
    ...['-device', 'virtio-serial', '-device', 'virtserialport,id=port,chardev=agent', ...args],
  ])
  onTestFinished(machine.stop)
  onTestFailed(() => console.log(machine.output(), qmp.events))
  await qmp.execute('qmp_capabilities')
  // QEMU reports when the agent opens its port. A call that the panic swallows fails at the reset, not by a timeout.
  const agentRuns = () => qmp.events.lastIndexOf('VSERPORT_CHANGE') > qmp.events.lastIndexOf('RESET')
  qmp.onEvent = (event) => event === 'RESET' && agent.failWaiting()
  await expect.poll(agentRuns, SLOW).toBe(true)
  const vm = watching(bridge({ qmp, agent, agentRuns }), qmp, 'i6300esb')
  const passesTest = async () => {
    expect(await vm.commands.test({ ...ORDER, confirm: 'web' })).toMatchObject({ ok: true })
    await vm.commands.waitForHangTests()
    expect(vm.commands.getLastHangTest(ORDER)).toMatchObject({ value: { state: 'passed' } })
    expect(machine.output()).toContain('Kernel panic - not syncing: sysrq triggered crash')
    expect(qmp.events).toContain('WATCHDOG')
    vm.logEvents()
    expect(vm.expiries).toEqual([expect.stringContaining('the last reboot was caused by the watchdog')])
  }
  const says = async (verdict: string, words: string) =>
    expect(await vm.commands.status(ORDER)).toMatchObject({
      value: { verdict, sentence: expect.stringContaining(words) },
    })
  return { ...vm, says, passesTest }
}

test.skipIf(missing)('Debian’s kernel is inspected, hung by `test`, reset, and counted once', SLOW, async () => {
  const feed = 'modprobe i6300esb && /sbin/watchdog -T 15 -t 1 /dev/watchdog1'
  const blacklists = ['/etc/modprobe.d/blacklist-watchdog.conf', '/lib/modprobe.d/blacklist_linux_6.1.conf']
  const files = Object.fromEntries(blacklists.map((path) => [path, 'blacklist i6300esb\n']))
  const vm = await bootGuest({
    init: `${feed}\n/agent/run`,
    files: { ...files, '/etc/modprobe.d/off.conf': '#blacklist i6300esb\n' },
  })
  await vm.says('fed', 'watchdog feeds /dev/watchdog1, with a timeout of 15 s')
  await vm.passesTest()

  await vm.run('kill $(pidof watchdog); while pidof watchdog; do sleep 0.1; done; /sbin/watchdog -T 600 /dev/watchdog')
  await vm.says('unfed', 'feeds a different watchdog device, /dev/watchdog0')
  await vm.run('rmmod i6300esb')
  await vm.says('unfed', `blacklisted in ${blacklists.join(' and ')}.`)
  await vm.run('sed -i /i6300esb/d /lib/modules/*/modules.dep')
  await vm.says('unfed', 'has no i6300esb module')
})

const withoutSystemd =
  process.env.GUEST_SYSTEMD === '1' ? (missing ?? missingPeers('systemctl')) : 'it takes minutes; set GUEST_SYSTEMD=1'
if (withoutSystemd !== undefined) console.warn(`skipped: systemd in QEMU: ${withoutSystemd}`)

test.skipIf(withoutSystemd)(
  '`enable --inside` makes a real systemd feed the watchdog, even after a reset',
  SLOW,
  async () => {
    // The initramfs forgets everything at a reset, so what was installed is kept on a disk.
    const disk = join(newFolder(), 'disk')
    writeFileSync(disk, Buffer.alloc(65_536))
    const units = {
      'sysinit.target': '[Unit]\n',
      'basic.target': '[Unit]\n',
      'multi-user.target': '[Unit]\nWants=agent.service\n',
      'agent.service': '[Service]\nExecStart=/agent/run\n',
    }
    const files = Object.fromEntries(
      Object.entries(units).map(([name, text]) => [`/usr/lib/systemd/system/${name}`, text]),
    )
    const init = `modprobe virtio_blk; mkdir -p /usr/local/sbin /etc/systemd/system; tar -xf /dev/vda
touch /etc/os-release /etc/machine-id
exec /lib/systemd/systemd --unit=multi-user.target`
    const vm = await bootGuest({ init, modules: ['virtio_blk'], files: { ...files, ...systemdFiles() } }, [
      '-drive',
      `file=${disk},format=raw,if=virtio`,
    ])
    await vm.says('unfed', 'module is not loaded')
    expect(await vm.commands.enable({ ...ORDER, inside: true })).toMatchObject({ value: { verdict: 'fed' } })
    await vm.says('fed', 'systemd (RuntimeWatchdogSec) feeds /dev/watchdog1, with a timeout of 60 s')
    await vm.run('tar -cf /dev/vda /etc/systemd /usr/local')
    await vm.passesTest()
  },
)

test('shellcheck accepts every script that runs in a guest', (context) => {
  const shellcheck = peer('shellcheck')
  if ('missing' in shellcheck) return context.skip(shellcheck.missing)
  const installed = WATCHDOG_FEED_SCRIPT.split(/'?EOF'?\n/)[1]
  const pasted = (['debian', 'ubuntu', 'alma'] as const).map(guestSetupScript)
  expect(installed).toContain('modprobe')
  for (const input of [INSPECT_SCRIPT, buildKernelPanicScript(150), installed, ...pasted]) {
    expect(execFileSync(shellcheck.path, ['-s', 'sh', '-'], { input, encoding: 'utf8' })).toBe('')
  }
})
