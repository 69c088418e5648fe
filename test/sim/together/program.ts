// What the simulation runs of the real program. It is one module, so that a mutant can stand in for it.
export { assemble } from '../../../src/app/assemble.ts'
export { loadConfiguration } from '../../../src/app/configuration/load.ts'
export { RunningDaemon } from '../../../src/app/daemon.ts'
export { UnitPoll } from '../../../src/nut/unit-poll.ts'
export { icmp } from '../../../src/probes/icmp.ts'
export { Endpoint } from '../../../src/proxmox/api/endpoint.ts'
export { breadcrumbsIn } from '../../../src/store/breadcrumbs.ts'
export { openStore } from '../../../src/store/open.ts'
