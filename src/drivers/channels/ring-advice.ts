/**
 * Says how to let an app through "Do Not Disturb" if it has no setting of its own for urgent messages. That lets the
 * warnings through too, so the owner needs quiet hours.
 */
export function adviseAllowingApp(app: string): string {
  return `Add ${app} to the apps that may interrupt "Do Not Disturb" in the phone’s settings, which an iPhone has under Focus. ${QUIET_HOURS_ADVICE}`
}

export const QUIET_HOURS_ADVICE =
  'A warning then sounds like a ring, so you need quiet hours (`alerts.quietHours`) to keep warnings for the morning.'

/** The advice for a webhook or a command with `sends: problems`, whose app is unknown. */
export const LOUDNESS_ADVICE =
  'Let whatever passes the message on to your phone override "Do Not Disturb" if the field `loudness` is `ring`, and make no sound if it is `silent`.'
