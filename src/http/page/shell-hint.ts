import { getDependencies, listServices } from '../../core/dependencies/queries.ts'
import { formatGuestName } from '../../core/format.ts'
import type { State } from '../../core/state/types.ts'
import type { ContainerKind } from '../../ports/daemon.ts'

const INTRODUCTION = 'The watchdog’s commands work inside its container.'

/**
 * Says how to get a shell in the watchdog's container. Returns undefined if it runs in none. A process cannot learn the
 * name of its Docker container or of its deployment, so these commands use the names in the files that we ship.
 */
export function describeWayToShell(state: State, container: ContainerKind | undefined): string | undefined {
  const [own, ...others] = listServices(getDependencies(state), 'watchdog')[0]?.providers ?? []
  const guest = others.length === 0 ? own?.guest : undefined
  const place = guest === undefined ? '' : ` in ${formatGuestName(guest)}`
  const enter = (command: string, where = '') => `${INTRODUCTION} To enter it, run \`${command}\`${where}.`
  switch (container) {
    case 'docker':
      return `${enter('docker compose exec watchdog bash', `${place}, in the folder of compose.yaml`)} Without Compose, run \`docker exec -it NAME bash\`.`
    case 'podman':
      return enter('podman exec -it NAME bash', place)
    case 'kubernetes':
      return enter('kubectl -n proxmox-watchdog exec -it deployment/proxmox-watchdog -- bash')
    default:
      if (guest?.id.startsWith('lxc/')) return enter(`pct enter ${guest.vmid}`, ` on ${own?.node ?? 'its node'}`)
      return container && enter('pct enter ID', ' on its Proxmox node, where `pct list` shows the ID')
  }
}
