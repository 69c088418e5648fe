import { onTestFinished } from 'vitest'
import type { GuestModel } from '../../../src/core/cluster/model-types.ts'
import type { ApplicationChoice } from '../../../src/core/guests/applications/choices.ts'
import { buildApplicationReport } from '../../../src/core/guests/applications/report.ts'
import type { Application, ApplicationRecord } from '../../../src/core/state/features/applications.ts'
import { http } from '../../../src/drivers/probes/http.ts'
import { https } from '../../../src/drivers/probes/https.ts'
import { tcp } from '../../../src/drivers/probes/tcp.ts'
import { ApplicationChecker } from '../../../src/engine/guests/applications/checker.ts'
import { ApplicationProbes, type ApplicationTarget } from '../../../src/engine/guests/applications/probes.ts'
import { askNameServer } from '../../../src/io/dns/system.ts'
import { healthySiteState } from '../../faces/situation.ts'
import { choose, GUEST, JELLYFIN } from '../core/guest-applications.ts'

/** Runs the real checker and the real probes for one stored application on loopback. Its guest has no address. */
export function watchOnLoopback(fields: Partial<Application>, record: Partial<ApplicationRecord> = {}) {
  const guest = { id: 'lxc/100', running: true } as GuestModel
  const applications = [{ ...JELLYFIN, id: 'app', host: '127.0.0.1', ...fields }]
  const watched = { ...GUEST, guest, record: { ...GUEST.record, ...record, applications } }
  const tracker = {
    get: () => watched,
    update: (_: GuestModel, changes: object) => (watched.record = { ...watched.record, ...changes }),
    observe: (_: GuestModel, changes: object) => (watched.observations = { ...watched.observations, ...changes }),
    getSurroundings: () => ({ state: healthySiteState(), model: { guests: [] } }),
  }
  const probes = new ApplicationProbes({ http, https, tcp }, askNameServer)
  onTestFinished(() => probes.close())
  const deps = {
    clock: { now: () => GUEST.now },
    vms: { readNetwork: async () => ({ ok: true, value: { addresses: [] } }) },
    applications: {
      listTakenAddresses: () => ({}),
      probe: (targets: ApplicationTarget[]) => probes.probe(targets, new AbortController().signal),
    },
  }
  const checker = new ApplicationChecker(deps as never, tracker as never)
  return {
    choose: (choice: ApplicationChoice) => Object.assign(watched, choose(watched, choice)),
    /** Returns the application's status after that many rounds. Each begins as after a restart of the watchdog. */
    async check(rounds: number) {
      for (let round = 0; round < rounds; round += 1) {
        watched.observations = GUEST.observations
        await checker.recheck(guest)
      }
      return buildApplicationReport(watched, undefined).applications.find(({ state }) => state !== 'learning')
    },
  }
}
