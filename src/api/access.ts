import type { ROUTES, RouteName } from './routes.ts'

export type SocketRoute = {
  [Name in RouteName]: (typeof ROUTES)[Name]['on'] extends 'socket' ? Name : never
}[RouteName]

export type PortRule = {
  /** `viewer` includes this machine itself, unless `http.read` is `login` or `http.url` names another host. */
  readonly needs: 'viewer' | 'operator' | 'socket'
  /** For a change whose body has no `by`: what the caller asked for, in the event that names them. */
  readonly asks?: string
}

/** Who may make each call of the socket on the port. A new call does not compile until it is listed here. */
export const PORT_RULES: Readonly<Record<SocketRoute, PortRule>> = {
  // It writes a file wherever the caller says.
  backup: { needs: 'socket' },
  export: { needs: 'socket' },
  // Its few places are kept for the command line; the page has a stream of its own.
  stream: { needs: 'socket' },
  // Ansible runs beside the watchdog.
  inventory: { needs: 'socket' },
  reportPatching: { needs: 'socket' },
  restorePoint: { needs: 'socket' },
  // These contact nodes or show lines of their journals, which is more than a wall display needs.
  audit: { needs: 'viewer' },
  reboots: { needs: 'viewer' },
  nodeWatchdog: { needs: 'viewer' },
  nodeWatchdogWork: { needs: 'viewer' },
  guestWatchdog: { needs: 'viewer' },
  guestWatchdogTest: { needs: 'viewer' },
  upsCommands: { needs: 'viewer' },
  orders: { needs: 'operator' },
  acknowledge: { needs: 'operator' },
  silence: { needs: 'operator' },
  endSilence: { needs: 'operator' },
  replay: { needs: 'operator' },
  enableGuestWatchdog: { needs: 'operator' },
  disableGuestWatchdog: { needs: 'operator' },
  testGuestWatchdog: { needs: 'operator' },
  disarmNodeWatchdog: { needs: 'operator' },
  armNodeWatchdog: { needs: 'operator' },
  runUpdate: { needs: 'operator' },
  pauseUpdate: { needs: 'operator' },
  resumeUpdate: { needs: 'operator' },
  abortUpdate: { needs: 'operator' },
  planUpdate: { needs: 'operator', asks: 'a plan of an update' },
  reload: { needs: 'operator', asks: 'a reload of the configuration' },
  testChannels: { needs: 'operator', asks: 'a test message' },
  drill: { needs: 'operator', asks: 'a drill' },
  lookAtUps: { needs: 'operator', asks: 'a poll of every UPS' },
  rehearseUps: { needs: 'operator', asks: 'a rehearsal of the plan for power failures' },
  upsCommand: { needs: 'operator', asks: 'a UPS command' },
  upsSet: { needs: 'operator', asks: 'a change of a UPS variable' },
  upsForce: { needs: 'operator', asks: 'a forced shutdown' },
}
