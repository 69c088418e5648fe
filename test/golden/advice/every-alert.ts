import { BUILT_IN_ALERTS } from '../../../src/core/alerts/own/catalog.ts'
import { ALL_CHECKS } from '../../../src/core/checks/catalog.ts'
import { connectBackupServers } from '../../sim/together/backup-server.ts'
import type { Site } from '../../sim/together/site.ts'
import type { Scene, Script } from './scene.ts'

// Here the checks find only what the script plants. From the finding on, everything takes its real path.

const ALERTS = new Map(ALL_CHECKS.flatMap(({ alerts }) => Object.entries(alerts)))
const RUNNING = 'qemu/100'
/** The phone offers a start only for a guest that is really stopped. */
const STOPPED = 'qemu/103'
const STOPPED_WARNINGS = ['PveGuestLeftDown', 'PveGuestStopped', 'PveGuestOffAfterReboot']
const STOPPED_ALERTS = ['PveGuestDown', 'PveGuestOomKilled', 'PveHaError', ...STOPPED_WARNINGS]
const SUBJECT_PARTS = {
  ...{ node: 'pve1', guest: RUNNING, 'guest-or-node': RUNNING, vmid: '100', cluster: 'main' },
  ...{ storage: 'local', job: '100-0', application: 'tcp:80', service: 'pvestatd', disk: 'sdb', pool: 'tank' },
}
const BACKUP_SERVER = {
  name: 'pbs',
  url: 'https://192.0.2.30:8007',
  token: { id: 'a@pbs!b', secret: { env: 'TOKEN' } },
}

function chooseSubject(name: string): string {
  const { subjectKind } = ALERTS.get(name)
  if (STOPPED_ALERTS.includes(name)) return STOPPED
  if (subjectKind === 'cluster') return ''
  return [subjectKind]
    .flat()
    .map((part) => SUBJECT_PARTS[part] ?? part)
    .join('/')
}

/** Returns a script whose checks find only the alerts that were last passed to `plant`. */
function plantAlerts(play: (scene: Scene, plant: (...names: string[]) => void) => Promise<void>): Script {
  let planted: readonly string[] = []
  return {
    sections: { pbs: [BACKUP_SERVER], guests: {} },
    prepare(site: Site) {
      planted = []
      // An alert that lingers would only cost time.
      for (const name of ALERTS.keys()) site.watchdog.replace(BUILT_IN_ALERTS[name], 'keepFiringMs', 0)
      connectBackupServers(site, { pbs: { storage: 'local', faults: new Set() } })
      for (const check of ALL_CHECKS) {
        const alerts = Object.entries(check.alerts).map(([name, alert]) => {
          const finding = { subject: chooseSubject(name), sentence: 'This was found.', facts: { forMs: 0 } }
          return [
            name,
            { ...alert, findProblems: () => (planted.includes(name) ? [finding] : []), isKnown: () => true },
          ]
        })
        site.watchdog.replace(check, 'alerts', Object.fromEntries(alerts))
      }
    },
    async play(scene) {
      scene.act('guest-oom', { guest: STOPPED })
      await scene.wait(2)
      await play(scene, (...names) => (planted = names))
    },
  }
}

async function waitForEnd({ site, wait, skip }: Scene): Promise<void> {
  const isFiring = () => Object.values(site.watchdog.daemon.state().alerts).some(({ state }) => state === 'firing')
  await wait(5, () => !isFiring())
  await wait(0.3)
  skip()
}

export const EVERY_ALERT = plantAlerts(async (scene, plant) => {
  for (const [name, { firstStep }] of Object.entries(BUILT_IN_ALERTS)) {
    if (firstStep === undefined) continue
    plant(name)
    await scene.read(name)
    plant()
    await waitForEnd(scene)
  }
})

/** A warning has a button only as part of a problem that has rung, so these are made to ring. */
export const RINGING_WARNINGS = STOPPED_WARNINGS.map((name) =>
  plantAlerts(async ({ site, read }, plant) => {
    site.watchdog.replace(BUILT_IN_ALERTS[name], 'severity', 'critical')
    plant(name)
    await read(`${name}, if it rings`)
  }),
)
