import type { Application, ApplicationRecord } from '../../state/features/applications.ts'
import { belongsToStartPage, COMMON_APPLICATIONS } from './ports.ts'

// This file names an application: after its owner's choice, or else its port, or else the title of its start page.

/** Jellyfin and Emby share this port, so the table has a name that a title improves. */
const SHARED_PORT = 8096
const NAMES_BY_PORT = new Map(
  COMMON_APPLICATIONS.filter(({ protocol }) => protocol !== 'dns').map(({ port, name }) => [port, name]),
)
const MAX_NAME_LENGTH = 30
const SEPARATORS = / [-–|·] |: /
const GREETINGS = /\b(?:log ?in|sign[ -]?in|welcome)\b(?: to\b)?/gi
const DECORATIONS = /[\p{C}\p{Extended_Pictographic}\p{Variation_Selector}]/gu
/** A title is a stranger's text. A name has no character that a channel, the page or a shell could take for markup. */
const PLAIN_NAME = /^[\p{L}\p{N}][\p{L}\p{M}\p{N} .,'’&+-]*$/u
/** Only the titles of a success and of a 403 are read, so no other status has its text here. */
const GENERIC_TITLES =
  /^(?:home|dashboard|default site|error|redirecting|loading|page|please|your account|(?:\d{3} ?)?(?:ok|unauthorized|forbidden|not found)?)$/i

/** Returns the part of a page's title that names its application, if there is one. */
export function findNameInTitle(title: string): string | undefined {
  return title
    .replace(/\s+/g, ' ')
    .replace(DECORATIONS, '')
    .split(SEPARATORS)
    .map((part) =>
      part
        .replace(GREETINGS, '')
        .replace(/ +/g, ' ')
        .replace(/^ |[ .!]+$/g, ''),
    )
    .find((part) => part.length <= MAX_NAME_LENGTH && PLAIN_NAME.test(part) && !GENERIC_TITLES.test(part))
}

function findUsualName({ host, port, protocol }: Application): string | undefined {
  if (host !== undefined) return undefined
  return protocol === 'dns' ? 'DNS' : NAMES_BY_PORT.get(port)
}

/** Reports whether neither the owner nor the table of ports has the last word on an application's name. */
export function isNamedByTitle(application: Application): boolean {
  const { name, host, port, path } = application
  if (!belongsToStartPage(path)) return false
  if (port === SHARED_PORT && host === undefined) return name === undefined || name === findUsualName(application)
  return (name ?? host ?? findUsualName(application)) === undefined
}

export function withName({ titleNames }: Pick<ApplicationRecord, 'titleNames'>, application: Application): Application {
  const fromTitle = titleNames?.[application.port]
  if (fromTitle && isNamedByTitle(application)) return { ...application, name: fromTitle }
  if (application.name !== undefined || application.port === SHARED_PORT) return application
  return { ...application, name: findUsualName(application) }
}
