import { edit, type Mutant } from '../mutant.ts'

/** Bugs in the plan for power failures, each of which a story must notice. `first`: the beginning of its name. */
export const POWER_MUTANTS: readonly Mutant[] = [
  {
    name: 'a latched FSD is obeyed',
    edits: edit(
      'ups/battery/units.ts',
      "return seenToCome || onBatteryAllAlong ? 'ordered' : 'latched'",
      "return 'ordered'",
    ),
    first: 'a forced shutdown that was there before',
  },
  {
    name: 'a live FSD is not obeyed',
    edits: edit('ups/battery/runtime.ts', "state.upsUnits[unit]?.fsd === 'ordered'\n  const", 'false\n  const'),
    first: 'a forced shutdown that comes',
  },
  {
    name: 'an order outlives the boot of our own machine',
    edits: edit(
      'ups/battery/runtime.ts',
      'if (row.heardAt.bootId !== now.bootId) return false',
      'if (false) return false',
    ),
    first: 'a UPS that is not heard yet',
  },
  {
    name: 'a UPS that is not responding counts as mains',
    edits: edit('queries/supply.ts', "return noReplyMs <= emptyAfterMs(row) ? 'battery' : 'unknown'", "return 'mains'"),
    first: 'a UPS that stops responding on battery',
  },
  {
    name: 'the battery of a UPS that is not responding lasts for ever',
    edits: edit(
      'queries/supply.ts',
      "return noReplyMs <= emptyAfterMs(row) ? 'battery' : 'unknown'",
      "return 'battery'",
    ),
    first: 'a UPS that stops responding on battery',
  },
  {
    name: 'a blip is a power failure',
    edits: edit(
      'ups/step.ts',
      'if (leftMs <= 0 || row.low) isTime = true',
      'if (leftMs <= policy.debounceMs || row.low) isTime = true',
    ),
    first: 'a short power failure of a few seconds',
  },
  {
    name: 'moments of mains reset the time',
    edits: edit(
      'ups/battery/load.ts',
      'return { ...rest, onBatteryMs: before.onBatteryMs + elapsedMs(since, now) }',
      'return { ...rest, onBatteryMs: 0 * elapsedMs(since, now) }',
    ),
    first: 'a short power failure again and again',
  },
  {
    name: 'a postponement never ends early',
    edits: edit('ups/stages.ts', '  reviewPostponement(edit)\n', ''),
    first: 'a postponed stage begins at once when the UPS stops',
  },
  {
    name: 'a postponement runs into the low battery',
    edits: edit('ups/timing/due.ts', 'Math.max(...lowMs) + ', ''),
    first: 'a postponed stage is finished before',
  },
  {
    name: 'the budget is not looked at',
    edits: edit(
      'ups/timing/due.ts',
      'dueByItself(stage, battery) ?? dueByBudget(question, index, battery)',
      'dueByItself(stage, battery)',
    ),
    first: 'a long power failure that empties the battery sooner',
  },
  {
    name: 'a node goes on down though mains is back before it was ordered',
    edits: edit(
      'ups/hosts/shut-down.ts',
      'return edit.outage.stages[host.stage]?.committedAt !== undefined || isCarried(edit, host)',
      'return true || isCarried(edit, host)',
    ),
    first: 'a short power failure that ends before',
  },
  {
    name: 'a stage that was committed is not finished',
    edits: edit(
      'ups/hosts/shut-down.ts',
      'return edit.outage.stages[host.stage]?.committedAt !== undefined || isCarried(edit, host)',
      'return isCarried(edit, host)',
    ),
    first: 'a short power failure that ends right after',
  },
  {
    name: 'nodes go while HA is armed',
    edits: edit('ups/hosts/shut-down.ts', "if (ha === 'wait') return", "if (ha === 'quiet' && false) return"),
    first: 'HA of two nodes',
  },
  {
    name: 'HA that stays armed defers nothing',
    edits: edit(
      'ups/hosts/shut-down.ts',
      "if ((ha === 'refused' || ha === 'holding') && isDeferred(edit, host, ha)) return",
      "if ((ha === 'refused' || ha === 'holding') && false) return",
    ),
    first: 'HA that cannot let go',
  },
  {
    name: 'HA is never armed again',
    edits: edit('ups/ha/quieting.ts', 'if (!isOursToArm(cluster) ||', 'if (isOursToArm(cluster) ||'),
    first: 'HA of two nodes',
  },
  {
    name: 'the flags of Ceph stay set',
    edits: edit('ups/ha/ceph-flags.ts', "if (ceph === 'clear') return true", "if (ceph !== 'setting') return true"),
    first: 'HA and Ceph',
  },
  {
    name: 'Ceph is paused while guests run',
    edits: edit('ups/ha/ceph-flags.ts', "const FLAG: CephFlag = 'noout'", "const FLAG: CephFlag = 'pause'"),
    first: 'Ceph goes on',
  },
  {
    name: 'the flags of an earlier version stay set for the time of the failure',
    edits: edit('ups/stages.ts', '  releaseOldFlags(edit)\n', ''),
    first: 'Ceph that an earlier version',
  },
  {
    name: 'the flag of a person is taken off',
    edits: edit('ups/ha/ceph-flags.ts', 'site.cephFlags?.includes(FLAG) === true', 'site.cephFlags === undefined'),
    first: 'Ceph keeps the flag',
  },
  {
    name: 'ignored services are taken for released watchdogs',
    edits: edit(
      'ups/answers.ts',
      "haWay === 'ignore' ? noteFollowed(edit, cluster) : noteQuiet(edit, cluster)",
      'haWay === undefined ? noteFollowed(edit, cluster) : noteQuiet(edit, cluster)',
    ),
    first: 'HA that can only ignore',
  },
  {
    name: 'what an earlier version believed of HA is believed on',
    edits: edit('ups/stages.ts', '  followHa(edit)\n', ''),
    first: 'HA that an earlier version',
  },
  {
    name: 'a locked guest holds up those after it',
    edits: edit('ups/guests/stop.ts', " && now(guest)?.heldUp !== 'stop'", ''),
    first: 'a guest that is locked',
  },
  {
    name: 'a locked guest keeps those after it down',
    edits: edit('ups/guests/start.ts', " && edit.outage.guests[key]?.heldUp !== 'start'", ''),
    first: 'a guest that is locked by a backup',
  },
  {
    name: 'an order that was taken counts as off',
    edits: edit(
      'ups/hosts/shut-down.ts',
      'if (isVerifiedOff(edit.state, host.host, edit.now)) return noteOff(edit, host)\n  const from',
      'if (host.ask.taken) return noteOff(edit, host)\n  const from',
    ),
    first: 'what goes wrong a node that hangs',
  },
  {
    name: 'silence alone is off, whatever the cluster says',
    edits: edit(
      'ups/hosts/signs-of-life.ts',
      '  if (isMember(state, host, now) || isRebooting(state, host, now)) return false\n',
      '',
    ),
    first: 'what goes wrong a node that only we',
  },
  {
    name: 'nobody orders by SSH',
    edits: edit(
      'ups/hosts/shut-down.ts',
      "ways[Math.floor(ask.attempts / TRIES_BY_WAY) % ways.length] ?? 'api'",
      "'api'",
    ),
    first: 'what goes wrong an API that refuses',
  },
  {
    name: 'our own host goes with its stage',
    edits: edit('queries/plan-progress.ts', '?.runsHere === true', '?.runsHere === undefined'),
    first: 'what goes wrong our own host',
  },
  {
    name: 'in a hurry nodes go in no order',
    edits: edit('ups/hosts/shut-down.ts', 'return (isFirst && (', 'return ((isFirst || true) && ('),
    first: 'a forced shutdown that comes',
  },
  {
    name: 'shed guests stay down',
    edits: edit(
      'ups/guests/start.ts',
      "return part?.step === 'running' ? edit.outage.returningAt : undefined",
      'return undefined',
    ),
    first: 'guests with a tag',
  },
  {
    name: 'a relapse is not noticed',
    edits: edit(
      'ups/returning.ts',
      'if (isOnBatteryAgain(edit)) relapse(edit)',
      'if (isOnBatteryAgain(edit) && false) relapse(edit)',
    ),
    first: 'a short power failure during the return',
  },
  {
    name: 'mains counts at once',
    edits: edit(
      'ups/returning.ts',
      'const leftMs = policy.stableMs - elapsedMs(outage.mainsBackAt, now)',
      'const leftMs = 0 * elapsedMs(outage.mainsBackAt, now)',
    ),
    first: 'a short power failure again and again',
  },
  {
    name: 'hosts are started on an empty battery',
    edits: edit(
      'ups/hosts/bring-back.ts',
      'charge >= policy.returnChargePercent',
      'charge >= 0 * policy.returnChargePercent',
    ),
    first: 'a UPS that is nearly empty',
  },
  {
    name: 'recovery does not know of the plan',
    edits: [
      ...edit('actions/holds-rules.ts', 'if (!isPowerFailure(state, now)) return undefined', 'return undefined'),
      ...edit('ups/hosts/leases.ts', "['recovery', 'update', 'maintenance']", '[]'),
    ],
    first: 'what goes wrong a dead host',
  },
  {
    name: 'in dry-run the plan acts',
    edits: edit('ups/step.ts', "['dry-run']).length > 0", "['dry-run']).length < 0"),
    first: 'what goes wrong dry-run',
  },
  {
    name: 'a host that has woken meanwhile is cut',
    edits: [
      ...edit(
        'power/arbiter.ts',
        "request.purpose === 'recovery' || request.purpose === 'ups'",
        "request.purpose === 'recovery'",
      ),
      // A host that seemed dead when the cycle was planned is looked at, whoever asked for it.
      ...edit('power/arbiter.ts', ' || seemsDead(draft, request.target))', ')'),
      ...edit('guards/life.ts', "purposes: ['recovery', 'ups']", "purposes: ['recovery']"),
      ...edit('guards/power.ts', "purposes: ['ups'], check: mayBoot", 'purposes: [], check: mayBoot'),
    ],
    first: 'what goes wrong a host that wakes',
  },
  {
    name: 'what runs is not remembered before quorum goes',
    edits: edit('ups/hosts/shut-down.ts', '  rememberGuests(edit, host.cluster)\n', ''),
    first: 'what goes wrong what ran on a node that is left without quorum',
  },
  {
    name: 'who waits for an outlet is late',
    edits: edit('ups/hosts/bring-back.ts', '  if (!isNoted) edit.setHost(host, { wayAt: edit.now })\n', ''),
    first: 'what goes wrong hosts that start by their outlet wait',
  },
  {
    name: 'all are switched on at once',
    edits: edit('ups/hosts/switching-on.ts', 'if (waitMs > 0) return waitMs', ''),
    first: 'the way back by the network',
  },
  {
    name: 'a packet that is sent again minds nobody',
    edits: edit(
      'ups/hosts/bring-back.ts',
      'const waitMs = untilSwitchedOnMs(edit, host)',
      'const waitMs = host.ask.attempts > 0 ? 0 : untilSwitchedOnMs(edit, host)',
    ),
    first: 'the way back keeps hosts apart',
  },
  {
    name: 'who boots slowly takes the turn of another',
    edits: edit('ups/hosts/bring-back.ts', '    own.sort((a, b) => a.ask.attempts - b.ask.attempts)\n', ''),
    first: 'the way back gives a turn',
  },
  {
    name: 'a full UPS is loaded further',
    edits: edit('ups/hosts/switching-on.ts', '> FULL_PERCENT ? LOOK_AGAIN_MS : 0', '> FULL_PERCENT ? 0 : 0'),
    first: 'the way back on a UPS',
  },
  {
    name: 'to start what is off waits as long as another cut',
    edits: [
      ...edit('guards/power.ts', "if (isStart || purpose === 'operator'", "if (purpose === 'operator'"),
      ...edit('ups/hosts/switching-on.ts', 'isOff || ended === undefined ? 0', 'ended === undefined ? 0'),
    ],
    first: 'the way back by outlets',
  },
  {
    name: 'a node that never starts holds up HA',
    edits: edit('ups/returning.ts', 'missing.some((host) => !isOutOfPatience(edit, host))', 'missing.length > 0'),
    first: 'the way back of a node',
  },
  {
    name: 'hosts are switched on though mains has failed again',
    edits: [
      ...edit(
        'ups/hosts/bring-back.ts',
        'return mayStart(edit, host.fed) ? untilCarriedMs',
        'return true ? untilCarriedMs',
      ),
      ...edit('actions/holds.ts', 'battery: [hostOnBattery]', 'battery: []'),
    ],
    first: 'the way back on which mains',
  },
  {
    name: 'the firmware has no time to boot before a blind cut',
    edits: edit(
      'ups/hosts/bring-back.ts',
      'if (next !== undefined && isSeenOff) return',
      'if (next !== undefined) return',
    ),
    first: 'the way back waits for a boot',
  },
]
