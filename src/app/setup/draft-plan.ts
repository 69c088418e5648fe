import type { ConfigurationDraft } from './draft.ts'

/** Returns the hosts in the draft's power failure plan. */
export const listUpsHosts = (draft: ConfigurationDraft) =>
  draft.entries(['ups', 'hosts']).map(({ host }) => String(host))

export const hasCustomStages = (draft: ConfigurationDraft) => draft.get(['ups', 'stages']) !== undefined

export const listPrimaryHosts = (draft: ConfigurationDraft) =>
  (draft.get(['ups', 'primary']) ?? []) as readonly string[]

/** Returns the host that should shut down last: the configured one, or else the watchdog's, or else the first. */
export function suggestPrimaryHost(draft: ConfigurationDraft, localHost: string | undefined): string | undefined {
  const hosts = listUpsHosts(draft)
  const [configured] = listPrimaryHosts(draft)
  return [configured, localHost, ...hosts].find((host) => host !== undefined && hosts.includes(host))
}

export function setPrimaryHost(draft: ConfigurationDraft, host: string): void {
  if (host !== listPrimaryHosts(draft)[0]) draft.set(['ups', 'primary'], [host])
}

const SHORT_WAIT_PATH = ['ups', 'stableForWhenCharged']
const SHORT_WAIT = '1m'

/** Makes the plan go by the battery or by the clock. The shorter wait for stable mains comes and goes with the former. */
export function setTiming(draft: ConfigurationDraft, timing: 'battery' | 'clock'): void {
  const previous = draft.get(['ups', 'timing'])
  if (timing === previous) return
  draft.set(['ups', 'timing'], timing)
  const hasOwnWait = (draft.get(['ups', 'stableFor']) ?? draft.get(SHORT_WAIT_PATH)) !== undefined
  if (timing === 'battery' && !hasOwnWait) draft.set(SHORT_WAIT_PATH, SHORT_WAIT)
  if (previous === 'battery' && draft.get(SHORT_WAIT_PATH) === SHORT_WAIT) draft.remove(SHORT_WAIT_PATH)
}
