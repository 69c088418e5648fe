import type { At } from '../../time.ts'
import type { FedHost, StagePolicy } from '../ups-policy.ts'
import type { Attempt, CephFlag, HaRequestedState } from './cluster-actions.ts'
import type { UpsReading } from './ups-site.ts'

export type Supply = 'mains' | 'battery' | 'unknown'

/** What is known of one UPS across restarts. Written when something of it changes, and now and then on battery. */
export type UnitRow = {
  readonly unit: string
  /** As it was last heard. */
  readonly supply: Supply
  /** Since when it is that. */
  readonly since: At
  readonly heardAt: At
  /** When it was last found on mains after a time on battery or without contact, in which its hosts may have lost power. */
  readonly restoredAt?: At
  readonly low: boolean
  /**
   * `latched`: FSD was there when we first looked; reported, not obeyed. `ordered`: it came while we watched; obeyed until
   * the plan that it made has run.
   */
  readonly fsd: 'none' | 'latched' | 'ordered'
  readonly chargePercent?: number
  readonly runtimeMs?: number
  /** Numbers that it has reported as more than nothing: a 0 of the others is a sensor that it does not have. */
  readonly tells?: readonly ('charge' | 'volts')[]
}

/** What is known of one UPS now. Lost at a restart on purpose. */
export type UnitNow = {
  readonly unit: string
  /** The newest look, heard or not. */
  readonly reading: UpsReading
  /** The newest that reported what it runs on. */
  readonly heard?: UpsReading
  /** Since when it has not reported that. */
  readonly silentSince?: At
  /** Where its charge stood when it began to say `OL DISCHRG`, which may be either. */
  readonly discharging?: { readonly at: At; readonly chargePercent: number }
  /** What is reported as long as it lasts, so that each is reported once. */
  readonly told: readonly (
    | 'silent'
    | 'not-awaited'
    | 'replace-battery'
    | 'overload'
    | 'bypass'
    | 'off'
    | 'alarm'
    | 'test-failed'
  )[]
}

/** A power failure from its first minute until everything is back. At most one is live; ended ones are kept. */
export type PowerOutage = {
  readonly id: string
  readonly startedAt: At
  /**
   * `on-battery`: the plan runs. `returning`: mains is back and stable, and so is what was shut down, one after the other.
   * `over`: kept for the history.
   */
  readonly phase: 'on-battery' | 'returning' | 'over'
  /** Only reported, because of the mode. */
  readonly dryRun: boolean
  /** Everything that is left goes now, and why. */
  readonly urgent?: { readonly at: At; readonly code: 'low-battery' | 'forced-shutdown'; readonly sentence: string }
  readonly mainsBackAt?: At
  readonly returningAt?: At
  readonly endedAt?: At
  /** How often mains failed again while we were coming back. */
  readonly relapses: number
  readonly units: Readonly<Record<string, OutageUnit>>
  readonly stages: readonly StageProgress[]
  readonly hosts: Readonly<Record<string, HostProgress>>
  readonly clusters: Readonly<Record<string, ClusterProgress>>
  /** By cluster and guest, such as `main/qemu/100`. */
  readonly guests: Readonly<Record<string, GuestProgress>>
  /** What a person should read of it, oldest first, at most 200. */
  readonly story: readonly { readonly at: At; readonly sentence: string }[]
  readonly toldNotBack?: boolean
}

export type OutageUnit = {
  readonly unit: string
  /** Time on battery up to `since`, or all of it where that is missing. Begins again when mains fails again. */
  readonly onBatteryMs: number
  /** What it was before that. */
  readonly earlierMs?: number
  readonly since?: At
  /** Energy taken from the battery, as far as the UPS reports its power. */
  readonly wattMs: number
  readonly meteredAt?: At
  readonly lowestChargePercent?: number
  readonly lowestRuntimeMs?: number
  /** It was not heard all the time, or said that it gives no power: what it feeds may have lost its own. */
  readonly unseen?: true
}

/** With the stage as it was configured when the failure began: a reload does not change a plan that runs. */
export type StageProgress = {
  readonly name: string
  readonly plan: StagePolicy
  /** Time on battery that replaces `plan.afterMs` while an operator's postponement is in force. */
  readonly postponedToMs?: number
  readonly begunAt?: At
  /** If it began while the UPS was not responding: when the UPS had last reported that it was on battery. */
  readonly batteryHeardAt?: At
  readonly why?: string
  /** The first node's shutdown was written down: from here on the stage is finished whatever mains does. */
  readonly committedAt?: At
  readonly finishedAt?: At
  /** It would cost quorum while HA is armed: it goes together with the last one. */
  readonly deferred?: string
}

export type HostStep =
  /** Untouched. */
  | 'running'
  /** Its stage has begun: HA first, then Ceph's flags, then those that go before it. */
  | 'preparing'
  | 'stopping-guests'
  | 'shutting-down'
  | 'off'
  /** It did not shut down in time. */
  | 'not-off'
  | 'starting'
  | 'on'

export type HostProgress = {
  readonly host: string
  readonly cluster: string
  readonly node: string
  readonly fed: FedHost
  /** Of its stage; -1 where it is in none and stays as long as the battery does. */
  readonly stage: number
  /** What it took of what its UPS can carry before the failure, in percent; missing where no UPS reported its load. */
  readonly takesPercent?: number
  readonly step: HostStep
  readonly since: At
  /** Nothing of it is waited for any more before it is ordered down. */
  readonly ready?: boolean
  /** The order to shut down. */
  readonly ask: Attempt
  readonly shutdownAt?: At
  readonly offAt?: At
  /** When it was last asked by probe outside the rounds. */
  readonly lookedAt?: At
  readonly startBegunAt?: At
  /** Which of its ways is tried now, and since when. */
  readonly way?: number
  readonly wayAt?: At
  /** When a packet or its outlet may last have switched it on, by whichever way. */
  readonly switchedOnAt?: At
  readonly rounds?: number
  readonly onAt?: At
  readonly toldLate?: boolean
}

export type ClusterProgress = {
  readonly cluster: string
  /** `free`: there was nothing to be quieted. `refused`: it could not be; the plan goes on as far as that is safe. */
  readonly ha: 'armed' | 'quieting' | 'quiet' | 'free' | 'refused' | 'arming' | 'rearmed'
  readonly haWay?: 'disarm' | 'ignore'
  readonly haServices: readonly HaRequestedState[]
  readonly haSince?: At
  /** Its services are out of its hands since then, but LRMs may hold their watchdogs still. */
  readonly haFollowedAt?: At
  readonly haAsk: Attempt
  readonly ceph: 'clear' | 'setting' | 'set' | 'clearing'
  /** Flags of ours that are set, or may be. Missing where an earlier version has set them: then it is all of its six. */
  readonly cephFlags?: readonly CephFlag[]
  readonly cephAsk: Attempt
  readonly replicated: readonly string[]
  readonly replicateAsk: Attempt
  readonly toldLate?: boolean
}

export type GuestProgress = {
  readonly cluster: string
  readonly guest: string
  readonly name: string
  readonly node: string
  readonly host?: string
  readonly order?: number
  readonly downMs: number
  readonly upMs: number
  /** Shut down to spare the battery, not because its node goes. */
  readonly shed: boolean
  readonly ha: boolean
  readonly onboot: boolean
  readonly step: 'to-stop' | 'stopping' | 'stopped' | 'left' | 'to-start' | 'starting' | 'running' | 'given-up'
  readonly ask: Attempt
  /** It cannot be shut down, or started, for now: reported, and the others go on without it while it is asked again. */
  readonly heldUp?: 'stop' | 'start'
  readonly stopAskedAt?: At
  readonly stoppedAt?: At
  readonly startedAt?: At
}

/** How long something took the last times, newest last, at most five. Key: `guest:main/qemu/100`, `node:pve2`, `boot:pve2`. */
export type LearnedTime = { readonly key: string; readonly tookMs: readonly number[] }
