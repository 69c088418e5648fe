import { type Edit, edit } from '../../../mutant.ts'

/** A condition of a guest's start. `edits` remove it, and then a test in `file` whose title contains `title` must fail. */
export type StartCondition = {
  readonly name: string
  readonly edits: readonly Edit[]
  readonly file: string
  readonly title: string
}

const testIn = (file: string) => (title: string) => ({ file, title })
const ready = testIn('test/sim/together/guests/guest-readiness.test.ts')
const wanted = testIn('test/sim/together/guests/guest-wanted.test.ts')
const boots = testIn('test/sim/together/guests/guest-boots.test.ts')
const restarts = testIn('test/sim/together/guests/guest-restarts.test.ts')
const missed = testIn('src/core/cluster/missed-starts.test.ts')
const records = testIn('src/core/cluster/guest-runs.test.ts')
const stops = testIn('src/core/cluster/guest-stops.test.ts')
const readiness = testIn('src/core/guests/start/readiness.test.ts')
const starter = testIn('src/core/guests/start/starter.test.ts')
const folders = testIn('src/core/cluster/storage-folders.test.ts')

type Row = readonly [name: string, from: string, to: string, test: Pick<StartCondition, 'file' | 'title'>]

const ROWS_BY_SOURCE: Readonly<Record<string, readonly Row[]>> = {
  'guests/start/readiness.ts': [
    ['startall has begun', "return { code: 'no-startall',", 'return void {', ready('a boot gate is waited for')],
    ['a guest has run in this boot', '(runs[id]?.seenS ?? 0) > (get', '0 > (get', ready('has run in a masked boot')],
    ['startall has ended', "case 'running':", "case 'none':", readiness('once startall has ended')],
    ['no rival is starting', ' || isJustStarted(guest, model, runs)', '', readiness('has just been started')],
    ['its mounts are there', 'checkMounts(guest, model, facts),', '', ready('waits for its share')],
    ['a mount is of this boot', 'storage.isFromNode ? 0 : STATUS_EXPIRY_S', '0', ready('still lists as active')],
    ['it ran with the share', 'nodeRuns[node]?.absentStorages[storage] ?? ', '', ready('minutes without a share')],
    [
      'it serves the share',
      '!isServedBy(guest, source.storage, model, dependencies)',
      'true',
      ready('share that it serves'),
    ],
    ['it fits beside newcomers', 'newcomers.length === 0', 'true', ready('a boot starts another guest')],
    ['it fits after a kill', '!wasKilled && newcomers', 'newcomers', restarts('waits until its node has room')],
    ['it ran beside the others', '!wasCompanion(other, runs[id])', 'true', ready('fits beside those')],
    ['newcomers fit into what was free', '<= before.freeBytes', '< Infinity', readiness('after a power failure')],
    ['the power failure stopped it', '!wasStoppedInOutage || ', '', readiness('after a power failure')],
    ['others still grow', 'sum + getGrowthBytes(other, runs)', 'sum', ready('has yet to take')],
    ['passthrough takes all memory', 'return hasPciDevice ?', 'return false ?', ready('needs its whole size')],
    ['no rival runs', 'rival !== undefined', 'false', ready('is not started beside one')],
    ['the rivals have been read', 'running && onboot === undefined', 'false', readiness('guest is unknown')],
    ['lookalikes are no rivals', 'runs[guest.id]?.lookalikes?.includes(other.id)', 'false', ready('is no rival')],
  ],
  'cluster/startall.ts': [
    ['startall was not killed', "'ended' : 'stopped'", "'ended' : 'ended'", ready('log cannot be fetched')],
    ['a lost quorum is no stop', "status.includes('no quorum')", 'false', ready('startall lost quorum')],
    ['startall was not interrupted', 'log.wasInterrupted', 'false', ready('is remembered for that boot')],
    ['startall is of this boot', 'atS >= bootedS - STATUS_LAG_S', 'true', ready('pve-guests masked')],
    ['startall is no bulk start', '!hasSkippedGuest(each, evidence)', 'true', ready('bulk start of chosen guests')],
    ['a start by hand is no startall', '!startedVmids.has(vmid)', 'true', ready('pve-guests masked')],
  ],
  'cluster/storage-folders.ts': [
    ['a share holds more than backups', '!holdsOnlyBackups', 'true', folders('waits for')],
  ],
  'cluster/lookalikes.ts': [
    ['a device belongs to its node', '{node} $', '', readiness('same device address')],
    ['an address is a claim', '...fixedAddresses.map', '...[].map', ready('is not started beside one')],
    ['both really ran', ' && areStatusesConcurrent(guest, other)', '', readiness('on another node')],
    ['a stopped copy is a rival', 'ids.delete(other.id)', 'ids', ready('later stands in')],
  ],
  'cluster/guest-tasks.ts': [
    ['no task stopped the VM', '[`qm', '[`no', restarts('before the crash stays off')],
    ['no task stopped the container', ', `vz', ', `no', wanted('a container stays off')],
    ['nobody paused it', "task.type === 'qmpause'", 'false', wanted('minutes before a crash')],
    ['nobody cancelled its start', '&& wasCancelled(task)', '&& false', wanted('has cancelled')],
  ],
  'cluster/guest-stops.ts': [
    ['no stopall was interrupted', 'unfinishedStop !== undefined', 'false', wanted('crashed in a stopall')],
    ['the reboot was not clean', '(reboot?.isClean ?', '(false ?', wanted('stop tasks are lost')],
    ['no stopall found it off', "({ user }) => user === 'root@pam'", '() => false', boots('without a journal')],
    ['a crash outranks a stopall', ' || hasCrashed', '', boots('bulk stop of others')],
    ['HA is asked to run it', "(ha?.requestState ?? 'started') !== 'started'", 'false', wanted('its owner disables')],
    ['it ran until the boot', '&& !wasStoppedBeforeBoot', '', restarts('before the crash stays off')],
    ['it has not been moved', '|| history.node !== guest.node', '', wanted('moved while no watchdog ran')],
    ['a reboot ends no loss', 'if (current.isCarriedOver)', 'if (false)', stops('after a clean reboot')],
  ],
  'cluster/guest-runs.ts': [
    ['it outlived a bulk stop', 'wasSpared ||', '', boots('bulk stop of others')],
    ['a backup is no run', "=== 'backup' && run.stoppedMs !== undefined", '&& false', records('during its backup')],
    ['it needs what it held last', '(last && getHeldBytes(last)) || ', '', ready('what it held last')],
  ],
  'guests/start/node-runs.ts': [
    ['the record is of this boot', 'last.atS >= bootedS - STATUS_LAG_S', 'true', ready('boot ID is unknown')],
    ['a blackout is no failure', 'return wasBootAfter', 'return false && wasBootAfter', wanted('known blackouts')],
    ['a self-fence is no failure', "=== 'quorum-loss-fence'", "=== 'none'", boots('self-fences')],
    ['a share may fail first', 'nowS + SAME_OUTAGE_S', '0', ready('minutes without a share')],
  ],
  'guests/start/crash-loops.ts': [
    ['a third failure is a loop', 'FAILURES = 3', 'FAILURES = 4', wanted('third failure within six hours')],
    ['a second failure is no loop', 'FAILURES = 3', 'FAILURES = 2', wanted('third failure within six hours')],
    ['a loop is within six hours', 'lastS - atS < CRASH_LOOP_S', 'true', wanted('six hours apart')],
    ['a loop spares "Start at boot"', 'guest.onboot ?? runs[guest.id]?.onboot', 'false', wanted('is still started')],
  ],
  'guests/start/lost-guests.ts': [
    ['there is no split brain', 'viewComparison.splitBrainMessage === undefined', 'true', missed('is not started')],
    ['the cluster is known', 'section?.fresh === true', 'true', missed('is not started')],
    ['its node is not stopping', 'nodeModel?.stopping !== undefined', 'false', missed('is not started')],
    ['its node is not in maintenance', 'nodeModel?.inMaintenance', 'false', missed('is not started')],
    ['no task is running', 'if (task !== undefined)', 'if (false)', wanted('while a task runs')],
    ['no bulk shutdown stopped it', "lastTask?.kind === 'node-stop'", 'false', wanted('a bulk shutdown')],
    ['its storage is active', 'if (storage !== undefined)', 'if (false)', missed('is not started')],
    ['its storage has room', ' ?? describeFullStorage(guest, model)', '', restarts('storage is full')],
    [
      'no tag excludes it',
      'if (isExcludedFromRecovery(guest) && !isOrdered)',
      'if (false)',
      restarts('the reason says'),
    ],
    ['it is not locked', 'lock !== undefined && !isStaleBackupLock', 'false', restarts('the reason says')],
    ['the task log was read', 'reading.tasks === undefined', 'false', restarts('the reason says')],
  ],
  'guests/start/repair-holds.ts': [
    ['the owner has consented', 'guests?.restart ||', 'true ||', restarts('without consent')],
    ['no copy has run', '!isOrder && wasReplaced(repair)', 'false', ready('nor once that one stops')],
    ['it ran within a day', 'if (loss.isOld)', 'if (false)', restarts('after a blackout of')],
    ['the cause has ended', '!loss.hadStorageFault', 'false', restarts('without a storage fault')],
    ['its start killed no other', 'if (!hasKilledOthers)', 'if (true)', restarts('gets another guest killed')],
    ['it has repairs left', 'MAX_DAILY_REPAIRS = 3', 'MAX_DAILY_REPAIRS = 4', restarts('three times a day')],
  ],
  'guests/start/repairs.ts': [
    [
      'a retry reads again',
      'if (repairCase.observed.',
      'if (repairCase.repair.attempt.attempts > 0 || repairCase.observed.',
      wanted('a retry reads'),
    ],
  ],
  'guests/start/starter.ts': [
    ['its node is free', 'busyNodes.has(node) || ', '', starter('side by side')],
    ['no later guest is starting', '!hasLostTurn && isUnderWay(draft, attempt)', 'false', starter('a later guest')],
    ['what it needs has started', 'busyNodes.size > 0', 'false', starter('name server')],
    ['no rival is in flight', 'startingGuests.has(rival)', 'false', ready('two lost rivals')],
    ['no rival has the same turn', 'startingGuests.add(guest)', 'void guest', starter('its rival')],
    ['a started rival is listed', 'STATUS_DELAY_MS = MINUTE_MS', 'STATUS_DELAY_MS = 0', starter('its rival')],
    ['it has attempts left', 'maxAttempts: 6', 'maxAttempts: 7', restarts('after six attempts')],
    ['the plan waits for mounts', 'hold !== undefined', 'false', ready('the plan starts its container')],
  ],
  'updates/cluster-state.ts': [['updates wait for mounts', 'sources.readiness,', '', ready('after a drain')]],
  'ups/guests/start.ts': [['the plan respects a pause', 'if (isKeptOff &&', 'if (false &&', wanted('on battery')]],
  '../clients/proxmox/polling/stale-nodes.ts': [
    ['a stale list is corrected', 'uptimeS === known.uptimeS || ', '', wanted('after pvestatd has died')],
  ],
}

export const START_CONDITIONS: readonly StartCondition[] = Object.entries(ROWS_BY_SOURCE).flatMap(([source, rows]) =>
  rows.map(([name, from, to, test]) => ({ name, edits: edit(source, from, to), ...test })),
)
