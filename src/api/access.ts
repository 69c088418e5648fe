import type { ROUTES, RouteName } from './routes.ts'

export type SocketRoute = {
  [Name in RouteName]: (typeof ROUTES)[Name]['on'] extends 'socket' ? Name : never
}[RouteName]

export type HttpAccessRule = {
  /**
   * The required role. Requests from this machine count as `viewer`, unless `http.read` is `login` or `http.url` names
   * another host.
   */
  readonly needs: 'viewer' | 'operator' | 'socket'
  /**
   * A description of the request, used in the audit event that records the caller. It is set for routes whose body has
   * no `by` field.
   */
  readonly asks?: string
}

/**
 * The role required to call each Unix socket route over the HTTP port. A new route does not compile until it is listed
 * here.
 */
export const HTTP_ACCESS_RULES: Readonly<Record<SocketRoute, HttpAccessRule>> = {
  // These routes are socket-only, because a backup writes a file to any path that the caller chooses.
  backup: { needs: 'socket' },
  export: { needs: 'socket' },
  // Event streams are limited in number, so they are reserved for the command line. The web page has its own stream.
  stream: { needs: 'socket' },
  // The patching routes are socket-only, because Ansible runs on the same machine as the watchdog.
  inventory: { needs: 'socket' },
  reportPatching: { needs: 'socket' },
  restorePoint: { needs: 'socket' },
  // These routes require the viewer role, because they contact nodes or return journal lines. A status display that
  // runs without a login does not need them.
  audit: { needs: 'viewer' },
  whatIfAll: { needs: 'viewer' },
  whatIf: { needs: 'viewer' },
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
  startGuest: { needs: 'operator' },
  resumeGuest: { needs: 'operator' },
  enableGuestWatchdog: { needs: 'operator' },
  disableGuestWatchdog: { needs: 'operator' },
  testGuestWatchdog: { needs: 'operator' },
  disarmNodeWatchdog: { needs: 'operator' },
  armNodeWatchdog: { needs: 'operator' },
  runProof: { needs: 'operator' },
  planProof: { needs: 'operator', asks: 'a recovery test plan' },
  runUpdate: { needs: 'operator' },
  pauseUpdate: { needs: 'operator' },
  resumeUpdate: { needs: 'operator' },
  abortUpdate: { needs: 'operator' },
  planUpdate: { needs: 'operator', asks: 'an update plan' },
  reload: { needs: 'operator', asks: 'a configuration reload' },
  testChannels: { needs: 'operator', asks: 'a test message' },
  drill: { needs: 'operator', asks: 'a drill' },
  lookAtUps: { needs: 'operator', asks: 'a status update from every UPS' },
  rehearseUps: { needs: 'operator', asks: 'a rehearsal of the power failure plan' },
  upsCommand: { needs: 'operator', asks: 'a UPS command' },
  upsSet: { needs: 'operator', asks: 'a change to a UPS variable' },
  upsForce: { needs: 'operator', asks: 'a forced shutdown' },
}
