import { beforeAll, describe, expect, test } from 'vitest'
import { lastReloadReading } from '../../../src/core/checks/nodes/service-stops.ts'
import { NAME, noHost, PveHost } from './pve-host.ts'

const TAG = 'proxmox-watchdog-apt'

describe.skipIf(noHost !== undefined)('the hook for apt', () => {
  const node = new PveHost()
  const runApt = () => node.must('apt-get install -qy --reinstall /run/empty.deb')
  const withLogger = async (script: string, run: () => Promise<unknown>) => {
    node.write('/run/logger', `#!/bin/sh\n${script}\n`)
    await node.must('cp /run/logger /var/tmp/logger; mount --bind /var/tmp/logger /usr/bin/logger')
    await run().finally(() => node.must('umount --lazy /usr/bin/logger; rm /var/tmp/logger'))
  }

  beforeAll(async () => {
    await node.install()
    await node.must(`mkdir -p /run/empty/DEBIAN; cd /run
      printf 'Package: empty\\nVersion: 1\\nArchitecture: all\\nMaintainer: m\\nDescription: d\\n' >empty/DEBIAN/control
      dpkg-deb --build empty`)
  })

  test('a run of apt logs a line that the watchdog takes for an upgrade', async () => {
    await runApt()
    const line = await node.must(`for _ in $(seq 50); do journalctl -q -t ${TAG} | grep . && break; sleep 0.2; done`)
    expect(line).toMatch(lastReloadReading.linePattern)
  })

  test('apt succeeds if the line cannot be logged', () => withLogger('exit 1', runApt))

  test('apt does not wait for a journal that hangs', () =>
    // Ignoring the signal outlasts the hook's timeout, so a hook that waited would never end.
    withLogger("trap '' TERM; exec sleep infinity", runApt))

  test('removing the package without a purge leaves no hook', async () => {
    await node.must(`apt-get remove -qy ${NAME}`)
    expect(await node.must('apt-config dump')).not.toContain(TAG)
    await runApt()
  })
})
