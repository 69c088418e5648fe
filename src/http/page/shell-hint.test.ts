import { expect, test } from 'vitest'
import { healthySiteState } from '../../../test/faces/situation.ts'
import type { ContainerKind } from '../../ports/daemon.ts'
import { describeWayToShell } from './shell-hint.ts'

function runningIn(...ids: string[]) {
  const providers = ids.map((id) => {
    const guest = {
      id,
      vmid: Number(id.split('/')[1]),
      name: 'tools',
      isStopped: false,
      isManagedByHa: false,
      storages: [],
    }
    return { node: 'pve2', guest, knownBy: 'mac' as const }
  })
  const services = [{ kind: 'watchdog' as const, name: 'here', addresses: [], providers, unknownHosts: [] }]
  return healthySiteState({ dependencies: { site: { key: 'site', services, subnets: [], hostAddresses: {} } } })
}

test.each<[ContainerKind | undefined, string[], string]>([
  ['lxc', ['lxc/110'], 'run `pct enter 110` on pve2.'],
  [undefined, ['lxc/110'], 'run `pct enter 110` on pve2.'],
  ['lxc', [], '`pct enter ID` on its Proxmox node, where `pct list` shows the ID.'],
  ['lxc', ['lxc/110', 'lxc/111'], '`pct enter ID`'],
  ['docker', [], '`docker compose exec watchdog bash`, in the folder'],
  ['docker', ['lxc/110'], '`docker compose exec watchdog bash` in tools (110),'],
  ['podman', ['qemu/105'], '`podman exec -it NAME bash` in tools (105).'],
  ['kubernetes', ['qemu/105'], '`kubectl -n proxmox-watchdog exec -it deployment/proxmox-watchdog -- bash`.'],
])('in a container of the kind %s and the guests %j, the page says "%s"', (container, guests, text) => {
  expect(describeWayToShell(runningIn(...guests), container)).toContain(text)
})

test('a watchdog on its own machine or in a VM needs no way to its shell', () => {
  expect(describeWayToShell(runningIn(), undefined)).toBeUndefined()
  expect(describeWayToShell(runningIn('qemu/105'), undefined)).toBeUndefined()
})
