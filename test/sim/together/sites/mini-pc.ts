import type { GuestSpec, WorldSpec } from '../../../../src/lab/world/index.ts'
import type { HostSpec } from '../../../../src/lab/world/spec.ts'
import { APPLICATION } from './applications.ts'
import { NEIGHBOUR, type SiteSpec, SUBJECT } from './traits.ts'

export const BACKUP_STORAGE = 'backups'
export const SUBJECT_ADDRESS = '192.0.2.130'
export const DNS_PORT = 53

const USUAL = { node: 'pve1', onboot: true, shutdownMs: 10_000, applications: [APPLICATION] }
const SUBJECTS = {
  vm: { agent: true },
  'bare-vm': { agent: true, applications: [] },
  container: { type: 'lxc' },
  // The configuration lists only the first application, so the watchdog has to find the others.
  pihole: { type: 'lxc', applications: [APPLICATION, { ...APPLICATION, port: DNS_PORT, protocol: 'dns' }] },
  'docker-vm': {
    agent: true,
    applications: [APPLICATION, { ...APPLICATION, port: 3000, title: 'Gitea' }, { ...APPLICATION, port: 2283 }],
  },
} as const

/** Gives the first node the subject of its stories, a container with an application beside it, and a NAS for backups. */
export function furnishMiniPc(
  world: WorldSpec,
  { subject = 'vm', ha }: SiteSpec,
  providers: readonly GuestSpec[],
  nas: HostSpec,
): WorldSpec {
  const managed = ha === 'yes' && { ha: 'started' as const, storage: 'shared' }
  const guests: GuestSpec[] = [
    { ...USUAL, ...managed, vmid: 130, name: SUBJECT, addresses: [SUBJECT_ADDRESS], ...SUBJECTS[subject] },
    { ...USUAL, vmid: 131, name: NEIGHBOUR, addresses: ['192.0.2.131'], type: 'lxc' },
    ...providers,
  ]
  const backups = { name: BACKUP_STORAGE, type: 'nfs', content: 'backup', shared: true, serverHost: nas.name }
  const backupJobs = [{ id: 'nightly', schedule: '02:00', storage: BACKUP_STORAGE }]
  return {
    ...world,
    hosts: [...world.hosts, nas],
    clusters: world.clusters?.map((cluster) => ({
      ...cluster,
      guests,
      storages: [...(cluster.storages ?? []), backups],
      backupJobs,
    })),
  }
}
