import {
  disarm,
  hang,
  hangVm,
  hold,
  patch,
  postpone,
  powerFailure,
  prove,
  reboot,
  setByHand,
  switchMode,
  update,
} from './episodes.ts'
import { type Script, THREE_NODES, TWO_NODES } from './night.ts'
import { MINUTE_MS } from './site.ts'

const story = (layout: Script['layout'], ...episodes: Script['episodes']): Script => ({
  layout,
  episodes,
})

/** Scripted nights, kept because they once failed or because a mutant needs them. */
export const STORIES = {
  'HA stays disarmed if a timed disarm expires in the middle of the shutdown': story(
    THREE_NODES,
    [0, (site) => disarm(site, 'pve1', 'ignore', 2.3 * MINUTE_MS)],
    [0, (site) => powerFailure(site, 4.5 * MINUTE_MS)],
  ),
  'an update does not start a host that the plan has left to a person': story(
    TWO_NODES,
    [0, (site) => update(site)],
    [3.25, (site) => powerFailure(site, 7.5 * MINUTE_MS)],
    [8.25, (site) => hold(site, 'pve1', 7.5 * MINUTE_MS)],
    [60, () => {}],
  ),
  'a missed guest is started only after dry-run has ended': story(
    THREE_NODES,
    [0, (site) => switchMode(site, 'dry-run', 'reload')],
    [0.5, (site) => reboot(site, 'pve2')],
    [7, (site) => switchMode(site, 'act', 'reload')],
  ),
  'noout that a person has set outlasts a power failure': story(
    THREE_NODES,
    [0, (site) => powerFailure(site, 3 * MINUTE_MS)],
    [1.7, (site) => setByHand(site, 'noout')],
  ),
  'a hung VM is reset only after the pause has ended': story(
    TWO_NODES,
    [1, hangVm],
    [1, (site) => hold(site, undefined, 6 * MINUTE_MS)],
  ),
  'no further stage begins after a switch to dry-run': story(
    TWO_NODES,
    [0, (site) => powerFailure(site, 3 * MINUTE_MS)],
    [1.5, (site) => switchMode(site, 'dry-run', 'restart')],
  ),
  'guests are started again although quorum was lost before the first stage': story(
    TWO_NODES,
    [0, (site) => disarm(site, 'pve1', 'ignore', 3 * MINUTE_MS)],
    [0, (site) => hold(site, 'pve1', 3 * MINUTE_MS)],
    [0.5, (site) => hang(site, 'pve1')],
    [1.5, (site) => powerFailure(site, 6.5 * MINUTE_MS)],
  ),
  'a stage is postponed, and HA guests go down and come back although a person has frozen HA': story(
    TWO_NODES,
    [0, (site) => powerFailure(site, 4 * MINUTE_MS)],
    [0.2, (site) => setByHand(site, 'HA disarmed (freeze)')],
    [0.5, (site) => postpone(site, MINUTE_MS)],
  ),
  'patching, recovery and an update all do their work while a person works on the nodes': story(
    THREE_NODES,
    [0, (site) => patch(site, MINUTE_MS, true)],
    [0, (site) => hold(site, 'pve3', 2 * MINUTE_MS)],
    [0.1, (site) => setByHand(site, 'maintenance of pve3', 0.5 * MINUTE_MS)],
    [1, hangVm],
    [1.2, (site) => disarm(site, 'pve1', 'freeze', 9 * MINUTE_MS)],
    [1.5, (site) => hold(site, undefined, 0.5 * MINUTE_MS)],
    [2, (site) => hang(site, 'pve2')],
    [10, (site) => setByHand(site, 'noout')],
    [11, (site) => update(site, ['pve3'])],
  ),
  'a recovery test outlasts a kill, a pause, and noout that a person has set': story(
    THREE_NODES,
    [0, (site) => setByHand(site, 'noout')],
    [0.2, (site) => prove(site, 'pve3')],
    [2, (site) => site.kill(5_000)],
    [3, (site) => hold(site, undefined, MINUTE_MS)],
  ),
} satisfies Record<string, Script>
