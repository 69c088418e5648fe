import { MAX_ALERTS } from '../api/alerts.ts'
import { closestMatch } from '../config/problems/closest-match.ts'
import { type Matcher, matchesAll, parseMatcher } from '../core/alerts/routing/matchers.ts'
import type { Client } from './client.ts'
import { isUnreadable } from './unreadable-reply.ts'

/**
 * Makes `guest=104` and `guest=media` match `qemu/104` and a Backup Server's `104`, and warns of names that nothing has.
 * The typed value still matches too, because alerts from other systems may have it. Invalid matchers are left for the
 * watchdog to refuse.
 */
export async function resolveMatchers(client: Client, texts: readonly string[], warn: (sentence: string) => void) {
  const parsed = texts.map(parseMatcher).map((result) => (result.ok ? result.matcher : undefined))
  const clusterMatchers = parsed.flatMap((matcher) => (matcher?.label === 'cluster' ? matcher : []))
  const resolve = async (text: string, index: number) => {
    const { label, op, value = '' } = parsed[index] ?? {}
    if (value === '' || (op !== '=' && op !== '!=')) return text
    if (label === 'alertname') await checkAlertName(client, value, warn)
    if (label !== 'guest' || !/^[\w.-]+$/.test(value)) return text
    const ids = /^\d+$/.test(value) ? [`(qemu|lxc)/${value}`] : await findGuestIds(client, value, clusterMatchers, warn)
    const pattern = [value.replaceAll('.', '[.]'), ...ids].join('|')
    return ids.length === 0 ? text : `guest${op === '=' ? '=~' : '!~'}"${pattern}"`
  }
  return Promise.all(texts.map(resolve))
}

async function checkAlertName(client: Client, name: string, warn: (sentence: string) => void): Promise<void> {
  const { BUILT_IN_ALERTS } = await import('../core/alerts/own/catalog.ts')
  const recent = await client.call('alerts', { query: { limit: MAX_ALERTS } })
  const names = [...Object.keys(BUILT_IN_ALERTS), ...(recent.ok ? recent.value.alerts.map((alert) => alert.name) : [])]
  if (names.includes(name)) return
  const similar = closestMatch(name, names)
  warn(`No built-in or recent alert is called ${name}.${similar === undefined ? '' : ` Did you mean ${similar}?`}`)
}

async function findGuestIds(client: Client, name: string, scope: Matcher[], warn: (sentence: string) => void) {
  const clusters = await client.call('clusters')
  const guests = []
  let unreadable = isUnreadable(clusters) ? clusters : undefined
  for (const { name: cluster } of clusters.ok ? clusters.value.clusters : []) {
    const reply = matchesAll(scope, { cluster }) ? await client.call('guests', { cluster }) : undefined
    if (reply?.ok) guests.push(...reply.value.guests)
    else if (reply !== undefined && isUnreadable(reply)) unreadable = reply
  }
  if (unreadable !== undefined) {
    warn(`The ID of ${name} could not be looked up, so the name may not match it. Use guest=ID. ${unreadable.sentence}`)
    return []
  }
  const named = guests.filter((guest) => guest.name.toLowerCase() === name.toLowerCase())
  const ids = new Set(named.map(({ id }) => id))
  const isShared = guests.filter(({ id }) => ids.has(id)).length > named.length
  if (isShared)
    warn(`The ID of ${name} is also used in another cluster, so the name does not match it. Add cluster=NAME.`)
  if (ids.size === 0) warn(`No guest is called ${name}.`)
  return isShared ? [] : named.flatMap(({ id, vmid }) => [id, String(vmid)])
}
