import { highestSeverity, isCriticalOrWorse } from '../../alert-catalog/severity.ts'
import type { AlertSeverity } from '../../alert-catalog/types.ts'
import type { FollowUp } from '../../alerts/delivery/events.ts'
import type { ClosingFacts, NetworkFacts, OpenFacts, PlainFacts } from './facts.ts'

// This file decides how loud each message to a person is. In each list, the first rule that matches wins. A new post
// rings if it is critical or an emergency, and has not resolved. It then passes quiet hours. Any other may wait for
// the morning, and makes a sound unless it is silent. With `ring: critical`, `mayBeSilent` is false.

export type Level = { readonly severity: AlertSeverity; readonly isSilent: boolean }
type Rule<Facts> = { readonly name: string; when(facts: Facts): boolean; level(facts: Facts): Level }
type Stated = { readonly severity: AlertSeverity }

export const atMostWarning = (severity: AlertSeverity) => (isCriticalOrWorse(severity) ? 'warning' : severity)
const ring = ({ severity }: Stated): Level => ({ severity: highestSeverity(['critical', severity]), isSilent: false })
const sound = ({ severity }: Stated): Level => ({ severity: atMostWarning(severity), isSilent: false })
const silent = ({ severity }: Stated): Level => ({ severity: atMostWarning(severity), isSilent: true })
const unchanged = ({ severity }: Stated): Level => ({ severity, isSilent: false })
const always = () => true

/**
 * A ground is a cause to wake the owner: something is down or data is at risk, and that will not pass by itself.
 * `unrung` has those for which this channel has not rung yet. If one of these rules matches, posting makes a new post.
 */
const RING_RULES = [
  { name: 'not-repaired-in-time', when: ({ unrung }) => unrung.includes('overdue'), level: ring },
  { name: 'nothing-will-repair', when: ({ unrung }) => unrung.includes('beyond-repair'), level: ring },
  { name: 'may-not-return', when: ({ unrung }) => unrung.includes('no-return'), level: ring },
  { name: 'needs-a-person', when: ({ unrung }) => unrung.includes('person'), level: ring },
  { name: 'keeps-failing', when: ({ unrung }) => unrung.includes('repeats'), level: ring },
  { name: 'further-harm', when: ({ unrung }) => unrung.includes('harm'), level: ring },
  // Reminders ring while something is down, unless the owner may have stopped it.
  {
    name: 'still-down',
    when: (facts) => facts.isReminder && facts.hasGroundToRing && facts.isAvailabilityAtStake && !facts.mayBeIntended,
    level: ring,
  },
  // A critical alert that was already firing has become worse, as when its pool loses a further disk.
  { name: 'got-worse', when: (facts) => facts.hasCriticalAlertWorsened, level: ring },
] as const satisfies readonly Rule<OpenFacts>[]

export const matchesRingRule = (facts: OpenFacts) => RING_RULES.some((rule) => rule.when(facts))

/** For a problem that is still open, with `ring: when-needed`. */
const OPEN_RULES = [
  // An edit makes no sound. It must not make a ring look harmless while there is still a ground for it.
  {
    name: 'edit-keeps-ring',
    when: (facts) => facts.form === 'edit' && facts.wasLastPostRing && (facts.hasGroundToRing || facts.isRingHeld),
    level: ring,
  },
  // A channel that cannot edit gets a short post about the alerts that have joined a problem that needs the owner.
  { name: 'newcomers-only', when: (facts) => facts.form === 'addendum', level: sound },
  // A failing disk and its degraded pool can be two problems. Only the first rings, unless something is down.
  {
    name: 'same-disk-has-rung',
    when: (facts) => facts.hasRungForDisk && !facts.isAvailabilityAtStake && matchesRingRule(facts),
    level: (facts) => (facts.isOwnerNeeded ? sound(facts) : silent(facts)),
  },
  ...RING_RULES,
  // A repair is under way, or the owner has caused this on purpose.
  { name: 'being-handled', when: (facts) => !facts.isOwnerNeeded, level: silent },
  { name: 'may-be-asleep', when: (facts) => facts.mayBeAsleep && !facts.hasGroundToRing, level: silent },
  { name: 'only-info', when: (facts) => facts.severity === 'info', level: silent },
  // The owner has to hear of a restart in time to cancel it.
  { name: 'restart-announced', when: (facts) => facts.isRestartAnnounced && !facts.hasGroundToRing, level: sound },
  // An update at the console often takes an application away. Its ring follows if it stays away.
  { name: 'owner-at-console', when: (facts) => facts.isOwnerAtConsole && !facts.hasGroundToRing, level: silent },
  // The owner is needed, but only for a warning, or for a lost protection such as a smart plug that is away.
  { name: 'can-wait', when: (facts) => !facts.hasGroundToRing, level: sound },
  // Every ground has rung before.
  { name: 'has-rung', when: always, level: sound },
] as const satisfies readonly Rule<OpenFacts>[]

/** For the last message about a problem. */
const CLOSING_RULES = [
  // The problem has ended before its ring could reach the channel. With `when-needed`, only a bad ending owes one.
  { name: 'ring-still-owed', when: (facts) => facts.isRingOwed, level: () => ring({ severity: 'critical' }) },
  {
    name: 'all-clear',
    when: (facts) => facts.isAllBack,
    level: (facts) => ({ severity: 'info', isSilent: facts.mayBeSilent }),
  },
  {
    name: 'rest-has-own-posts',
    when: (facts) => facts.hasRestOwnPosts,
    level: (facts) => ({ severity: 'warning', isSilent: facts.mayBeSilent }),
  },
  { name: 'something-remains', when: always, level: () => sound({ severity: 'warning' }) },
] as const satisfies readonly Rule<ClosingFacts>[]

/** For an open problem with `ring: critical`, for alerts that belong to no problem, and for a summary of delayed posts. */
const PLAIN_RULES = [
  // A failure has rung and ended, but alerts that it has caused remain. It rings again only if one of them is critical.
  {
    name: 'aftermath',
    when: (facts) => facts.hasRungAndEnded === true,
    level: ({ remaining = [] }) => unchanged({ severity: highestSeverity(['warning', ...remaining]) }),
  },
  // The watchdog's own alerts are harmless if they have ended, are `info`, or report what has already been repaired.
  {
    name: 'harmless',
    when: (facts) => facts.mayBeSilent && facts.isHarmless === true,
    level: ({ severity }) => ({ severity, isSilent: true }),
  },
  // The last three differ only in the reason that they give.
  { name: 'has-ended', when: (facts) => facts.isResolved === true, level: unchanged },
  { name: 'ring-still-owed', when: (facts) => facts.isRingOwed === true, level: unchanged },
  { name: 'alert-severity', when: always, level: unchanged },
] as const satisfies readonly Rule<PlainFacts>[]

type RuleName = (typeof OPEN_RULES | typeof CLOSING_RULES | typeof PLAIN_RULES)[number]['name']
export type Loudness = Level & { readonly reason: RuleName | 'network-may-be-back' | FollowUp }

export const rateOpenMessage = (facts: OpenFacts) => applyFirstMatch(OPEN_RULES, facts)
export const rateClosingMessage = (facts: ClosingFacts) => applyFirstMatch(CLOSING_RULES, facts)
export const ratePlainMessage = (facts: PlainFacts) => applyFirstMatch(PLAIN_RULES, facts)

/** For a follow-up to the press of a button, in either ring mode. */
export function rateFollowUp(reason: FollowUp, stated: Stated): Loudness {
  return { reason, ...(reason === 'unhelped' ? ring(stated) : sound(stated)) }
}

function applyFirstMatch<Facts>(rules: readonly (Rule<Facts> & { name: RuleName })[], facts: Facts): Loudness {
  const rule = rules.find(({ when }) => when(facts))
  if (rule === undefined) throw new Error('The last rule of a list must match always.')
  return { reason: rule.name, ...rule.level(facts) }
}

/**
 * The last step, for a ring that is only about the watchdog's lost network. If it gets through, the network may be back.
 * So it is first posted silently, and rings only if the probes still fail after that. This step runs after quiet hours,
 * which would otherwise hold the silent post, and with it the ring.
 */
export function confirmNetworkRing(facts: NetworkFacts): Loudness | 'wait' | 'ring' {
  if (!facts.hasPostedSinceLoss) return { reason: 'network-may-be-back', ...silent({ severity: 'warning' }) }
  return facts.hasProbedSincePost ? 'ring' : 'wait'
}
