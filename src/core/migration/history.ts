import { isRecord } from '../json.ts'
import { shortenGuestNames } from './alerts.ts'

// This file converts the history: events, the texts of alerts, their timelines and their deliveries.

type OldEvent = { readonly code: string; readonly host: string | null; readonly sentence: string }

/** Converts an event that has no facts. Most facts cannot be rebuilt, and stay unknown. */
export function convertEvent({ code, host, sentence }: OldEvent): { sentence: string; facts?: object } {
  const isReboot = code === 'update-progress' && sentence.includes(`: reboot ${host}`)
  return { sentence: shortenGuestNames(sentence), ...(isReboot && { facts: { action: 'reboot' } }) }
}

/**
 * Lists the node on which each guest, such as `main/qemu/100`, has last run. Its old events did not say where it was, so
 * they are listed under the host of that name. `key` and `value` are those of a stored reading.
 */
export function listGuestNodes(key: string, value: unknown): [guest: string, node: string][] {
  const [cluster, name] = key.split('/')
  if (name !== 'guest-runs' || !isRecord(value)) return []
  return Object.entries(value).flatMap(([id, run]) =>
    isRecord(run) && typeof run.node === 'string' ? [[`${cluster}/${id}`, run.node]] : [],
  )
}

/** Converts the annotations of one of the watchdog's own alerts. */
export function convertAnnotations(annotations: unknown): unknown {
  if (!isRecord(annotations)) return annotations
  return Object.fromEntries(
    Object.entries(annotations).map(([name, text]) => [
      name,
      typeof text === 'string' ? shortenGuestNames(text) : text,
    ]),
  )
}

/** A timeline has this note only once, so it must be in today's words. */
export const LOOPED_BACK_NOTES = {
  old: 'It came back by Alertmanager.',
  new: 'Alertmanager has received it and sent it back.',
}

/** These notes were repeated in messages. Each is a pattern for SQL's `like`. */
export const FILING_NOTES = [LOOPED_BACK_NOTES.new, 'This alert is no longer part of the problem %']

/** A message for which no channel was configured is sent once there is one. It had the code of any other dead letter. */
export const NO_CHANNEL_ERROR = { channel: 'none', oldBeginning: 'No channel of the receiver', newCode: 'no-channel' }
