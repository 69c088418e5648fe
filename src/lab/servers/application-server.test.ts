import { expect, onTestFinished, test } from 'vitest'
import { EPHEMERAL_PORTS, reserveSubnet } from '../../../test/support/lab/network.ts'
import { singleNodeLab } from '../world/cluster/home-cluster.ts'
import { startLab } from './index.ts'
import { Listener } from './listener.ts'

async function openLab(network: string) {
  const lab = await startLab({ spec: singleNodeLab(), network, ports: EPHEMERAL_PORTS })
  onTestFinished(() => lab.stop())
  const open = (name: string) => {
    const { address, port } = lab.applications().find(({ guest }) => guest.name === name)
    return fetch(`http://${address}:${port}/`)
  }
  return { lab, open }
}

test('an application of the lab shows a page, except while it is killed or its guest is stopped', async () => {
  const { lab, open } = await openLab(await reserveSubnet())
  expect(await (await open('jellyfin')).text()).toContain('<h1>Jellyfin</h1>')
  await lab.applyAction({ kind: 'application-die', guest: 'jellyfin' })
  await expect(open('jellyfin')).rejects.toThrow()
  expect(await open('nextcloud')).toMatchObject({ status: 200, redirected: true })
  await lab.applyAction({ kind: 'application-revive', guest: 'jellyfin' })
  expect(await open('jellyfin')).toMatchObject({ status: 200, redirected: false })
  await lab.applyAction({ kind: 'guest-stop', guest: 'jellyfin' })
  await expect(open('jellyfin')).rejects.toThrow()
})

test('an application of the lab moves to a free port if another service has its own', async () => {
  const network = await reserveSubnet()
  const other = await Listener.open(`${network}.20`, 28_123, (socket) => socket.destroy())
  onTestFinished(() => other.stop())
  const { lab, open } = await openLab(network)
  expect(lab.applications()[0].address).toBe(other.address)
  expect(await (await open('hass')).text()).toContain('<h1>Home Assistant</h1>')
})
