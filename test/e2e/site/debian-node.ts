import { readFile } from 'node:fs/promises'
import { setTimeout } from 'node:timers/promises'
import type { TestContext } from 'vitest'
import type { Lab } from '../../../src/lab/servers/index.ts'
import type { DebianHost, HostOptions, HostState } from '../../peers/debian-host.ts'
import { bootProxmoxHost } from '../../peers/updates/proxmox-host.ts'

/**
 * Boots a real Debian as the operating system of a lab node. The node reboots and hangs when the Debian does, the
 * Debian loses power with the node's outlet, and the lab's HA executes the commands that `ha-manager` queues.
 */
export async function bootInsideNode(
  { onTestFinished }: TestContext,
  lab: Lab,
  options: HostOptions,
): Promise<DebianHost> {
  const { name } = options
  let was: HostState = 'off'
  const onChange = (state: HostState) => {
    if (state === 'booting' && was === 'up') void lab.applyAction({ kind: 'reboot', host: name })
    if (state === 'hung') void lab.applyAction({ kind: 'hang', host: name })
    was = state
  }
  const address = lab.state().hosts.find((each) => each.name === name)?.address
  const host = await bootProxmoxHost({ ...options, address, onChange })
  const node = lab.world.hosts.find((each) => each.name === name)
  let [cuts, commands, isOver] = [0, 0, false]

  async function followPower(): Promise<void> {
    const cutsNow = lab.world.cuts.filter((cut) => cut.host === name).length
    if (cutsNow > cuts) await host.powerOff()
    cuts = cutsNow
    if (node?.powered && host.state === 'off') await host.powerOn()
  }

  async function passCommands(): Promise<void> {
    const queue = await readFile(host.debian.path('/etc/pve/ha/crm_commands'), 'utf8').catch(() => '')
    for (const [, verb, target = ''] of [...queue.matchAll(/^(\w+)-node-maintenance (\S+)\n/gm)].slice(commands)) {
      commands += 1
      await lab.applyAction({ kind: verb === 'enable' ? 'node-maintenance' : 'node-maintenance-end', host: target })
    }
  }

  async function follow(): Promise<void> {
    while (!isOver) {
      await followPower()
      if (host.state === 'up') await passCommands()
      await setTimeout(250)
    }
  }

  const following = follow()
  onTestFinished(async () => {
    isOver = true
    await following.finally(() => host.stop())
  })
  return host
}
