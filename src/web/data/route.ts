import { Observable } from './observable.ts'

/** True in wall display mode, which uses larger text and offers no actions. */
export const isKiosk = new URLSearchParams(location.search).has('kiosk')

/**
 * A location of the form `#/SCREEN/ID?QUERY`. It is kept in the URL fragment, so that the page works under any proxy path.
 */
export type Route = { readonly screen: string; readonly id: string; readonly query: URLSearchParams }

export const route = new Observable(parseCurrentRoute())
addEventListener('hashchange', () => route.set(parseCurrentRoute()))

function parseCurrentRoute(): Route {
  const [path = '', search] = location.hash.split('?')
  const query = new URLSearchParams(search)
  const [, screen = '', ...rest] = path.replace(/\/$/, '').split('/')
  const id = rest.join('/')
  try {
    return { screen, id: decodeURIComponent(id), query }
  } catch {
    return { screen, id, query }
  }
}

export function linkTo(screen: string, id: string | number = ''): string {
  return id === '' ? `#/${screen}` : `#/${screen}/${encodeURIComponent(id)}`
}

/** Keeps a setting of the current screen in its address, so that it survives a reload. Going back skips the change. */
export function setRouteParameter(name: string, value: string): void {
  const { screen, id } = route.value
  const query = new URLSearchParams(route.value.query)
  query.set(name, value)
  route.set({ screen, id, query })
  globalThis.history?.replaceState(null, '', `${linkTo(screen, id)}?${query}`)
}
