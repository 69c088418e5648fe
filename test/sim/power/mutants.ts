import { edit, type Mutant } from '../mutant.ts'

/** Bugs in the power failure plan, each of which a story must detect. `first` is a prefix of that story's name. */
export const POWER_MUTANTS: readonly Mutant[] = [
  {
    name: 'a latched FSD is obeyed',
    edits: edit(
      'ups/battery/units.ts',
      "return wasSetWhileConnected || stayedOnBattery ? 'ordered' : 'latched'",
      "return 'ordered'",
    ),
    first: 'a forced shutdown that was set before',
  },
  {
    name: 'a live FSD is not obeyed',
    edits: edit('ups/battery/runtime.ts', "state.upsUnits[unit]?.fsd === 'ordered'\n  const", 'false\n  const'),
    first: 'a forced shutdown that is',
  },
  {
    name: 'a forced shutdown outlives the boot of the watchdog’s machine',
    edits: edit(
      'ups/battery/runtime.ts',
      'if (row.lastReplyAt.bootId !== now.bootId) return false',
      'if (false) return false',
    ),
    first: 'a UPS that has not responded since',
  },
  {
    name: 'a UPS that is not responding counts as mains',
    edits: edit(
      'queries/supply.ts',
      "return noReplyMs <= estimateMaxBatteryRuntimeMs(row) ? 'battery' : 'unknown'",
      "return 'mains'",
    ),
    first: 'a UPS that stops responding on battery',
  },
  {
    name: 'the battery of a UPS that is not responding lasts for ever',
    edits: edit(
      'queries/supply.ts',
      "return noReplyMs <= estimateMaxBatteryRuntimeMs(row) ? 'battery' : 'unknown'",
      "return 'battery'",
    ),
    first: 'a UPS that stops responding on battery',
  },
  {
    name: 'a blip is a power failure',
    edits: edit('ups/step.ts', 'if (remainingMs <= 0 || row.low', 'if (remainingMs <= policy.debounceMs || row.low'),
    first: 'a short power failure of a few seconds',
  },
  {
    name: 'brief returns of mains reset the time on battery',
    edits: edit(
      'ups/battery/load.ts',
      'return { ...rest, onBatteryMs: previous.onBatteryMs + elapsedMs(since, now) }',
      'return { ...rest, onBatteryMs: 0 * elapsedMs(since, now) }',
    ),
    first: 'a short power failure that keeps recurring',
  },
  {
    name: 'a postponement never ends early',
    edits: edit('ups/stages.ts', '  reviewPostponement(edit)\n', ''),
    first: 'a postponed stage begins at once when the UPS stops',
  },
  {
    name: 'a postponement runs into the low battery',
    edits: edit(
      'ups/timing/due.ts',
      'lowMarkRuntimeMs(state, host.hostPlan, battery, { chargePercent: 0, runtimeMs: 0 }) +',
      '',
    ),
    first: 'a postponed stage is finished before',
  },
  {
    name: 'the battery budget is ignored',
    edits: edit('ups/timing/due.ts', 'checkRuntimeBudget(input, index, battery),', ''),
    first: 'a long power failure that drains the battery early',
  },
  {
    name: 'a node is shut down although mains returned before it was told to',
    edits: [
      ...edit(
        'ups/hosts/shutdown.ts',
        'return editor.outage.stages[host.stage]?.committedAt !== undefined || isShutdownWarranted(editor, host)',
        'return true || isShutdownWarranted(editor, host)',
      ),
      ...edit('ups/hosts/back-on-mains.ts', 'return !isHostOnBattery(', 'return false && !isHostOnBattery('),
    ],
    first: 'a short power failure that ends before',
  },
  {
    name: 'a stage that was committed is not finished',
    edits: edit(
      'ups/hosts/shutdown.ts',
      'return editor.outage.stages[host.stage]?.committedAt !== undefined || isShutdownWarranted(editor, host)',
      'return isShutdownWarranted(editor, host)',
    ),
    first: 'a short power failure that ends right after',
  },
  {
    name: 'nodes go while HA is armed',
    edits: edit('ups/hosts/shutdown.ts', "if (ha === 'wait') return", "if (ha === 'quiet' && false) return"),
    first: 'HA on two nodes releases',
  },
  {
    name: 'HA that stays armed defers nothing',
    edits: edit(
      'ups/hosts/shutdown.ts',
      "if ((ha === 'refused' || ha === 'holding') && isDeferredForQuorum(editor, host, ha)) {",
      "if ((ha === 'refused' || ha === 'holding') && false) {",
    ),
    first: 'HA that cannot release its',
  },
  {
    name: 'HA is never armed again',
    edits: edit('ups/ha/release.ts', 'if (!mustRearmHa(cluster) ||', 'if (mustRearmHa(cluster) ||'),
    first: 'HA on two nodes releases',
  },
  {
    name: 'the flags of Ceph stay set',
    edits: edit('ups/ha/ceph-flags.ts', "if (ceph === 'clear') return true", "if (ceph !== 'setting') return true"),
    first: 'HA and Ceph',
  },
  {
    name: 'Ceph is paused while guests run',
    edits: edit('ups/ha/ceph-flags.ts', "const NOOUT_FLAG: CephFlag = 'noout'", "const NOOUT_FLAG: CephFlag = 'pause'"),
    first: 'Ceph keeps serving reads and',
  },
  {
    name: 'the flags of an earlier version stay set for the time of the failure',
    edits: edit('ups/stages.ts', '  clearHarmfulCephFlags(edit)\n', ''),
    first: 'Ceph that an earlier version',
  },
  {
    name: 'a flag that a person set is cleared',
    edits: edit(
      'ups/ha/ceph-flags.ts',
      'clusterStatus.cephFlags?.includes(NOOUT_FLAG) === true',
      'clusterStatus.cephFlags === undefined',
    ),
    first: 'Ceph keeps the flag',
  },
  {
    name: 'ignored services are taken for released watchdogs',
    edits: edit(
      'ups/action-results.ts',
      "haMethod === 'ignore' ? recordServicesIgnored(editor, cluster) : recordHaReleased(editor, cluster)",
      'haMethod === undefined ? recordServicesIgnored(editor, cluster) : recordHaReleased(editor, cluster)',
    ),
    first: 'HA that can only ignore',
  },
  {
    name: 'the HA state recorded by an earlier version is still trusted',
    edits: edit('ups/stages.ts', '  recheckHaRelease(edit)\n', ''),
    first: 'HA that an earlier version',
  },
  {
    name: 'a locked guest holds up those after it',
    edits: edit('ups/guests/stop.ts', " && latestProgress(guest)?.heldUp !== 'stop'", ''),
    first: 'a guest that is locked',
  },
  {
    name: 'a locked guest keeps those after it down',
    edits: edit(
      'guests/start/starter.ts',
      "(step.kind === 'send' || step.kind === 'wait') && !request.hasLostTurn",
      'true',
    ),
    first: 'a guest that is locked by a backup',
  },
  {
    name: 'a node counts as off once it accepts the shutdown request',
    edits: edit(
      'ups/hosts/shutdown.ts',
      'if (isOff(editor, host)) return recordHostOff(editor, host)\n  const from',
      'if (host.attempt.taken) return recordHostOff(editor, host)\n  const from',
    ),
    first: 'in a power failure, a node that hangs',
  },
  {
    name: 'a node that does not respond counts as off, whatever the cluster reports',
    edits: edit(
      'power/presence/seen-off.ts',
      '  if (isStillClusterMember(state, host, now) || isRebooting(state, policy, now)) return false\n',
      '',
    ),
    first: 'in a power failure, a node that only',
  },
  {
    name: 'SSH is never used for the shutdown',
    edits: edit(
      'ups/hosts/shutdown.ts',
      "methods[Math.floor(attempt.attempts / ATTEMPTS_PER_METHOD) % methods.length] ?? 'api'",
      "'api'",
    ),
    first: 'in a power failure, SSH is used',
  },
  {
    name: 'the watchdog’s own host shuts down with its stage',
    edits: edit('dependencies/order.ts', "runsWatchdog(state, host) !== 'no' ||", ''),
    first: 'in a power failure, the watchdog’s',
  },
  {
    name: 'in an emergency nodes shut down in arbitrary order',
    edits: edit('ups/hosts/shutdown.ts', 'return areEarlierHostsDone\n', 'return areEarlierHostsDone || true\n'),
    first: 'a forced shutdown that is',
  },
  {
    name: 'shed guests stay down',
    edits: edit(
      'ups/guests/start.ts',
      "return hostProgress === undefined || hostProgress.step === 'running' ? quorumBackSince(editor, cluster) : undefined",
      'return undefined',
    ),
    first: 'guests with a tag',
  },
  {
    name: 'a relapse is not noticed',
    edits: edit(
      'ups/restore.ts',
      'if (isOnBatteryAgain(edit)) handleRepeatedMainsFailure(edit)',
      'if (isOnBatteryAgain(edit) && false) handleRepeatedMainsFailure(edit)',
    ),
    first: 'a short power failure during the restart',
  },
  {
    name: 'mains counts as stable immediately',
    edits: edit(
      'ups/restore.ts',
      'const remainingMs = waitMs - elapsedMs(outage.mainsBackAt, now)',
      'const remainingMs = 0 * elapsedMs(outage.mainsBackAt, now)',
    ),
    first: 'a short power failure that keeps recurring',
  },
  {
    name: 'hosts are started on an empty battery',
    edits: edit(
      'ups/hosts/start.ts',
      'charge >= policy.returnChargePercent',
      'charge >= 0 * policy.returnChargePercent',
    ),
    first: 'a UPS that is nearly empty',
  },
  {
    name: 'recovery does not know of the plan',
    edits: [
      ...edit('actions/hold-rules.ts', 'if (!isPowerFailure(state, now)) return undefined', 'return undefined'),
      ...edit('ups/hosts/leases.ts', "['recovery', 'update', 'maintenance']", '[]'),
    ],
    first: 'in a power failure, a dead',
  },
  {
    name: 'in dry-run the plan acts',
    edits: [
      ...edit('ups/step.ts', "['dry-run']).length > 0", "['dry-run']).length < 0"),
      ...edit('ups/stages.ts', 'holds.length > 0', 'false'),
    ],
    first: 'in a power failure, dry-run',
  },
  {
    name: 'a host that has woken meanwhile is cut',
    edits: [
      ...edit(
        'power/arbiter.ts',
        "request.purpose === 'recovery' || request.purpose === 'ups'",
        "request.purpose === 'recovery'",
      ),
      // A host that seemed dead when the cycle was planned is probed again, no matter who requested the cycle.
      ...edit('power/arbiter.ts', ' || appearsDead(draft, request.target))', ')'),
      ...edit('guards/liveness.ts', "purposes: ['recovery', 'ups']", "purposes: ['recovery']"),
      ...edit(
        'guards/power.ts',
        "purposes: ['ups'], check: checkAlreadyBooting",
        'purposes: [], check: checkAlreadyBooting',
      ),
    ],
    first: 'in a power failure, a host that',
  },
  {
    name: 'running guests are not recorded before quorum is lost',
    edits: [
      ...edit('ups/hosts/shutdown.ts', 'recordClusterGuests(editor, host.cluster)\n  editor.setHost', 'editor.setHost'),
      ...edit('ups/step.ts', 'recordClusterGuests(edit, cluster)', 'void cluster'),
    ],
    first: 'in a power failure, the guests of a node that lost quorum are',
  },
  {
    name: 'a host that waits for its outlet counts as late',
    edits: edit('start/methods.ts', '  if (!wasRecentlyWritten) update({ startMethodSince: draft.now })\n', ''),
    first: 'in a power failure, hosts that start by their outlet',
  },
  {
    name: 'all hosts are switched on at once',
    edits: edit('ups/hosts/start-pacing.ts', 'if (waitMs > 0) return waitMs', ''),
    first: 'the restart after a power failure by wake-on-LAN',
  },
  {
    name: 'a repeated wake-on-LAN packet ignores the other hosts’ turns',
    edits: edit('start/methods.ts', "const waitMs = msUntilTurn('wake')", 'const waitMs = 0'),
    first: 'the restart after a power failure staggers',
  },
  {
    name: 'a host that boots slowly takes another host’s turn',
    edits: edit('ups/hosts/start.ts', '    stageHosts.sort((a, b) => a.attempt.attempts - b.attempt.attempts)\n', ''),
    first: 'the restart after a power failure wakes',
  },
  {
    name: 'a full UPS is loaded further',
    edits: edit(
      'ups/hosts/start-pacing.ts',
      '> MAX_UPS_LOAD_PERCENT ? LOAD_RECHECK_MS : 0',
      '> MAX_UPS_LOAD_PERCENT ? 0 : 0',
    ),
    first: 'the restart after a power failure boots',
  },
  {
    name: 'starting a host that is off waits as long as another power cut',
    edits: [
      ...edit('guards/power.ts', "if (isStart || purpose === 'operator'", "if (purpose === 'operator'"),
      ...edit(
        'ups/hosts/start-pacing.ts',
        'isOff || lastCycleEndedAt === undefined ? 0',
        'lastCycleEndedAt === undefined ? 0',
      ),
    ],
    first: 'the restart after a power failure by outlets',
  },
  {
    name: 'a node that never starts holds up HA',
    edits: edit('ups/restore.ts', 'missing.some((host) => !hasStartTimedOut(edit, host))', 'missing.length > 0'),
    first: 'the restart after a power failure waits for',
  },
  {
    name: 'hosts are switched on though mains has failed again',
    edits: [
      ...edit(
        'ups/hosts/start.ts',
        'return mayStart(editor, host.hostPlan) ? msUntilTurn',
        'return true ? msUntilTurn',
      ),
      ...edit('actions/holds.ts', 'battery: [hostOnBatteryRule]', 'battery: []'),
    ],
    first: 'the restart after a power failure starts',
  },
  {
    name: 'the firmware has no time to boot before a blind cut',
    edits: edit(
      'start/methods.ts',
      'if (nextMethod !== undefined && isNextMethodSafe) return',
      'if (nextMethod !== undefined) return',
    ),
    first: 'the restart after a power failure waits one',
  },
  {
    name: 'the plan stops the guest that it runs in',
    edits: edit('dependencies/order.ts', 'return findGuestsLeftToNodes(', 'return false && findGuestsLeftToNodes('),
    first: 'the order of the plan leaves the',
  },
  {
    name: 'the watchdog goes before the router’s host has its command',
    edits: edit('ups/hosts/shutdown.ts', ' && areKeptHostsReady(editor, host)', ''),
    first: 'the order of the plan keeps the router',
  },
  {
    name: 'the battery of a host that is kept for last is ignored',
    edits: edit('ups/battery/runtime.ts', 'policy.units.length < 2', 'true'),
    first: 'the order of the plan takes the other',
  },
  {
    name: 'a QDevice in a guest is taken to outlast its node',
    edits: edit('ups/ha/quorum.ts', '? quorum.qdeviceVotes : 0', '? 0 : 0'),
    first: 'the order of the plan keeps a QDevice',
  },
  {
    name: 'guests on other nodes lose their storage',
    edits: edit(
      'ups/guests/stop.ts',
      'listUsersElsewhere(editor, host)\n',
      'listUsersElsewhere(editor, host).slice(0, 0)\n',
    ),
    first: 'the order of the plan stops the guests on Ceph',
  },
  {
    name: 'a guest starts before its storage',
    edits: edit('guests/start/starter.ts', '([a], [b]) => b - a', '([a], [b]) => a - b'),
    first: 'the order of the plan stops a NAS guest',
  },
  {
    name: 'a host in maintenance is started',
    edits: edit('ups/hosts/presence.ts', 'host.unseen || isInMaintenance(editor, host) ||', 'host.unseen ||'),
    first: 'a host in maintenance is shut down',
  },
  {
    name: 'a paused host is cut without a meter',
    edits: edit('actions/holds.ts', 'pause: [pausedUnlessOffRule]', 'pause: []'),
    first: 'a paused host keeps',
  },
  {
    name: 'a host that was never seen counts as running',
    edits: edit('ups/hosts/presence.ts', 'host.unseen && wasSeenRunning(editor, host)', 'host.unseen'),
    first: 'the plan does not start a host that was off',
  },
  {
    name: 'a host that upsmon shut down is forgotten',
    edits: edit(
      'ups/hosts/presence.ts',
      'hasLostMains(editor, host)) && isOff(editor, host)',
      'hasLostMains(editor, host)) && false',
    ),
    first: 'the plan starts a host that upsmon',
  },
  {
    name: 'a node on the large UPS is left to fence itself',
    edits: edit('ups/stages.ts', 'if (!holdsWatchdogs ||', 'if (true ||'),
    first: 'with two UPSes, a node that would fence',
  },
]
