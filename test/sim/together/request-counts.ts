import type { Site } from './site.ts'

/** Counts the requests that Proxmox serves from now on, and those of them that read a journal. */
export function countRequests({ api }: Site) {
  const counts = { all: 0, journal: 0 }
  const serve = api.serve.bind(api)
  api.serve = (host, request, ...rest) => {
    counts.all += 1
    if (request.url?.includes('/journal')) counts.journal += 1
    return serve(host, request, ...rest)
  }
  return counts
}

/** Adds `recovery.acceptSelfCut` to the configuration of a site whose watchdog has not started yet. */
export function acceptSelfCut({ surroundings }: Site): void {
  const { configure } = surroundings
  surroundings.configure = (home) => {
    const configuration: { recovery?: object } = configure(home)
    return { ...configuration, recovery: { ...configuration.recovery, acceptSelfCut: true } }
  }
}
