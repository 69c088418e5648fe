import { BUILT_IN_ALERTS } from '../alerts/own/catalog.ts'
import { parseJsonObject } from '../json.ts'
import { matchHostsByAlias } from '../power/outlet-conflicts.ts'
import type { Policy } from '../state/policy.ts'
import { HIDDEN, type StringFilter, writeAllowed } from './field-rules.ts'
import type { NameKind, Pseudonyms } from './pseudonyms.ts'
import { ACTION_KEY } from './state-fields.ts'

/** The words that the program puts before a name to make a key, as in `outlet:strip/2` and `web:anna`. */
const KEY_PREFIX = /^(?:outlet|orphan|reference|guest|node|boot|reboot|cli|web|token|proxy|openid):/
/**
 * Matches one part of a key. The group is set for a guest's ID, which has to match the number in other fields. In the
 * subject of an application, as in `main/130/3000`, it includes the port.
 */
const KEY_PART = /((?:(?:qemu\/|lxc\/|vm:|ct:)\d{3,9}|(?<=\/)\d{3,9}\/\d{1,5})(?![^/]))|[^/]+/g

export type StringFilterOptions = {
  readonly withSentences?: boolean
  /** The policy with the hosts that the name of an outlet may refer to. */
  readonly policy?: Policy
}

/** Returns a function that exports a string according to its rule, which says where the string comes from. */
export function createStringFilter(
  pseudonyms: Pick<Pseudonyms, 'replaceName' | 'replaceKnown' | 'replaceSubnet'>,
  { withSentences, policy }: StringFilterOptions = {},
): StringFilter {
  function replaceKey(key: string, kind: NameKind = 'name'): string {
    const prefix = KEY_PREFIX.exec(key)?.[0] ?? ''
    const replacePart = (part: string, guestId?: string) => guestId ?? pseudonyms.replaceName(kind, part)
    return prefix + key.slice(prefix.length).replaceAll(KEY_PART, replacePart)
  }

  function replaceAlertKey(key: string): string {
    const [name = '', ...subject] = key.split('/')
    if (!Object.hasOwn(BUILT_IN_ALERTS, name)) return replaceKey(key)
    return subject.length === 0 ? name : `${name}/${replaceKey(subject.join('/'))}`
  }

  /** A guard refuses to cut an outlet that is named after another host, so the pseudonym names the same hosts. */
  function replaceAlias(alias: string): string {
    const hosts = policy === undefined ? [] : matchHostsByAlias(policy, alias)
    const words = [
      pseudonyms.replaceName('outlet', alias),
      ...hosts.map((host) => pseudonyms.replaceName('host', host)),
    ]
    return [...new Set(words)].join(' ')
  }

  return function filter(value, rule): string {
    switch (rule) {
      case 'text':
        if (withSentences) return pseudonyms.replaceKnown(value)
        // Decisions ask whether there is a sentence, so an empty one stays empty and no other becomes empty.
        return value === '' ? '' : HIDDEN
      case 'key':
        return replaceKey(value)
      case 'user':
        return replaceKey(value, 'user')
      case 'alert':
        return replaceAlertKey(value)
      case 'alias':
        return replaceAlias(value)
      case 'action-key':
        return [...writeAllowed(parseJsonObject(value), ACTION_KEY, filter)].join('')
      case 'subnet':
        return pseudonyms.replaceSubnet(value)
      default:
        return pseudonyms.replaceName(rule, value)
    }
  }
}
