import type { Application, ApplicationRecord } from '../../state/features/applications.ts'
import { belongsToStartPage, findUsualName } from './ports.ts'

// This file names an application: after its owner's choice, or else the title of its start page, or else its port.

const MAX_NAME_LENGTH = 30
const SEPARATORS = / [-–—|·»] /
const GREETINGS = /\b(?:log ?in|sign[ -]?in|welcome)\b(?: to\b)?/gi
const DECORATIONS = /[\p{C}\p{Extended_Pictographic}\p{Default_Ignorable_Code_Point}]/gu
/** A title is a stranger's text. A name has no character that a channel, the page or a shell could take for markup. */
const PLAIN_NAME = /^[\p{L}\p{N}][\p{L}\p{M}\p{N} .,'’&+-]*$/u
/** Only the titles of a success and of a 403 are read, so no other status has its text here. */
const GENERIC_TITLES =
  /^(?:home|dashboard|default site|error|redirecting|loading|page|please|your account|(?:\d{3} ?)?(?:ok|unauthorized|forbidden|not found)?)$/i
/** A part such as "3 unread" changes all the time. */
const COUNT = /^\d+ /

/** Returns the part of a page's title that names its application. The guest's own name is left out, unless nothing remains. */
export function findNameInTitle(title: string, guestName = ''): string | undefined {
  const parts = title.replace(/\s+/g, ' ').replace(DECORATIONS, '').split(SEPARATORS)
  // What follows a name and a colon is a slogan, as in "Gitea: Git with a cup of tea".
  const names = parts.flatMap((part) => part.split(': ').map(dropGreetings).find(isName) ?? [])
  return names.map((name) => dropGuestName(name, guestName)).find(isName) ?? names[0]
}

function dropGreetings(part: string): string {
  return part
    .replace(GREETINGS, '')
    .replace(/ +/g, ' ')
    .replace(/^ |[ .!]+$/g, '')
}

function isName(part: string): boolean {
  return part.length <= MAX_NAME_LENGTH && PLAIN_NAME.test(part) && !GENERIC_TITLES.test(part) && !COUNT.test(part)
}

/**
 * A page shows a host name as it is written, or in lower case, so "Uptime Kuma" stays whole in the guest `kuma`. A first word
 * with capitals is the product's, as in "Technitium DNS Server", even if the guest is named after it.
 */
function dropGuestName(name: string, guestName: string): string {
  const [host = ''] = guestName.split('.')
  const spellings = [guestName, host].flatMap((each) => [each, each.toLowerCase()])
  const words = name.split(' ')
  const isProduct = (word: string, index: number) => index === 0 && words.length > 1 && word !== word.toLowerCase()
  return words.filter((word, index) => isProduct(word, index) || !spellings.includes(word)).join(' ')
}

/** Reports whether the owner has left an application unnamed, and the start page of its port belongs to it. */
export function isNamedByTitle({ name, host, protocol, path }: Application): boolean {
  return (name ?? host) === undefined && protocol !== 'dns' && belongsToStartPage(path)
}

export function withName({ titleNames }: Pick<ApplicationRecord, 'titleNames'>, application: Application): Application {
  if (application.name !== undefined) return application
  const fromTitle = isNamedByTitle(application) ? titleNames?.[application.port] : undefined
  return { ...application, name: fromTitle || findUsualName(application) }
}
