import { isCriticalOrWorse } from '../../alert-catalog/severity.ts'
import type { Message } from '../../alerts/message.ts'
import type { Loudness } from '../loudness/rules.ts'

// This file tells the owner why a post was as loud as it was.

/** Each clause follows "because". */
const REASONS: Readonly<Record<Loudness['reason'], string>> = {
  'edit-keeps-ring': 'the problem still needs you',
  'newcomers-only': 'it only adds alerts to an earlier message',
  'same-disk-has-rung': 'another message has just rung for the same disk',
  'not-repaired-in-time': 'the failure was not repaired in time',
  'nothing-will-repair': 'nothing will repair the failure without you',
  'may-not-return': 'the site may not come back by itself',
  'needs-a-person': 'the problem would not go away without you',
  'keeps-failing': 'the failure keeps coming back',
  'further-harm': 'a further critical alert has fired',
  'still-down': 'the problem was still there when a reminder was due',
  'got-worse': 'a critical alert has become worse',
  'being-handled': 'you were not needed',
  'owner-at-console': 'the guest’s console was open',
  'may-be-asleep': 'the storage’s server may only be asleep',
  'only-info': 'it is only for your information',
  'restart-announced': 'it announced a restart, which may cure the failure without you',
  'can-wait': 'the problem can wait',
  'has-rung': 'an earlier message has rung for the same failure',
  'ring-still-owed': 'the failure had ended before it could ring',
  'all-clear': 'the problem was over',
  'rest-has-own-posts': 'what remained had messages of its own',
  'something-remains': 'the cause was gone, although not everything was back to normal',
  aftermath: 'of the alerts that the failure had left behind',
  harmless: 'nothing in it needed you',
  'has-ended': 'what it reports was over',
  'alert-severity': 'its severity is',
  unhelped: 'the repair that was ordered from the phone had not helped',
  lasting: 'the problem was still there twelve hours after a button was pressed',
  'network-may-be-back': 'its arrival may have meant that the network was back',
}

/** Returns the sentences that follow "Delivered by chat." in the timeline. */
export function explainPost(
  { reason, severity, isSilent }: Loudness,
  status: Message['status'],
  hasWaitedForQuietHours: boolean,
): string {
  const isRing = isCriticalOrWorse(severity) && status !== 'resolved'
  const sound = isSilent ? 'was silent' : isRing ? 'rang' : 'came as an ordinary notification and did not ring,'
  const because = reason === 'alert-severity' ? `${REASONS[reason]} ${severity}` : REASONS[reason]
  const wait = hasWaitedForQuietHours ? ' It had waited for the end of quiet hours.' : ''
  return `It ${sound} because ${because}.${wait}`
}
