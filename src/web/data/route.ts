import { Shared } from './shared.ts'

/** A wall display: large, and with nothing that acts. */
export const isKiosk = new URLSearchParams(location.search).has('kiosk')

/** `#/SCREEN/ID`. It is in the hash, so that the page works under any path of a proxy. */
export type Route = { readonly screen: string; readonly id: string }

export const route = new Shared(current())
addEventListener('hashchange', () => route.set(current()))

function current(): Route {
  const [, screen = '', id = ''] = location.hash.split('/')
  try {
    return { screen, id: decodeURIComponent(id) }
  } catch {
    return { screen, id }
  }
}

export function linkTo(screen: string, id: string | number = ''): string {
  return id === '' ? `#/${screen}` : `#/${screen}/${encodeURIComponent(id)}`
}
