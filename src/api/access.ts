import type { ROUTES, RouteName } from './routes.ts'

export type SocketRoute = {
  [Name in RouteName]: (typeof ROUTES)[Name]['on'] extends 'socket' ? Name : never
}[RouteName]

export type HttpAccessRule = {
  /**
   * The role that a caller needs over HTTP, or `socket` if the route is served only on the Unix socket. Requests from
   * this machine get the `viewer` role without a login, unless `http.read` is `login` or `http.url` names another host.
   */
  readonly requiredAccess: 'viewer' | 'operator' | 'socket'
  /**
   * Describes the request in the audit event, such as `a configuration reload`. If set, the server records who made the
   * request. Set it for routes whose request body has no `by` field to identify the caller.
   */
  readonly auditDescription?: string
}

/** The role required to call each Unix socket route over HTTP. The type forces every socket route to be listed here. */
export const HTTP_ACCESS_RULES: Readonly<Record<SocketRoute, HttpAccessRule>> = {
  // These routes are socket-only, because a backup writes a file to any path that the caller chooses.
  backup: { requiredAccess: 'socket' },
  export: { requiredAccess: 'socket' },
  support: { requiredAccess: 'socket' },
  // The number of open event streams is limited, so this route is reserved for the CLI. The web page has its own
  // stream.
  stream: { requiredAccess: 'socket' },
  // The inventory needs an operator too, so that a run with a viewer's token fails before it contacts a guest.
  inventory: { requiredAccess: 'operator' },
  reportPatching: { requiredAccess: 'operator' },
  restorePoint: { requiredAccess: 'operator', auditDescription: 'work on a guest’s restore point' },
  // These routes require the viewer role, because they contact nodes or return journal lines. A status display that
  // runs without a login does not need them.
  audit: { requiredAccess: 'viewer' },
  report: { requiredAccess: 'viewer' },
  whatIfAll: { requiredAccess: 'viewer' },
  whatIf: { requiredAccess: 'viewer' },
  cutWarnings: { requiredAccess: 'viewer' },
  reboots: { requiredAccess: 'viewer' },
  nodeWatchdog: { requiredAccess: 'viewer' },
  nodeWatchdogWork: { requiredAccess: 'viewer' },
  guestWatchdog: { requiredAccess: 'viewer' },
  guestWatchdogTest: { requiredAccess: 'viewer' },
  upsCommands: { requiredAccess: 'viewer' },
  orders: { requiredAccess: 'operator' },
  acknowledge: { requiredAccess: 'operator' },
  unacknowledge: { requiredAccess: 'operator' },
  silence: { requiredAccess: 'operator' },
  silenceProblem: { requiredAccess: 'operator' },
  ignore: { requiredAccess: 'operator' },
  endSilence: { requiredAccess: 'operator' },
  replay: { requiredAccess: 'operator' },
  startGuest: { requiredAccess: 'operator' },
  resumeGuest: { requiredAccess: 'operator' },
  restartGuest: { requiredAccess: 'operator' },
  resetGuest: { requiredAccess: 'operator' },
  chooseApplication: { requiredAccess: 'operator' },
  confirmApplications: { requiredAccess: 'operator' },
  allowRestarts: { requiredAccess: 'operator' },
  enableGuestWatchdog: { requiredAccess: 'operator' },
  disableGuestWatchdog: { requiredAccess: 'operator' },
  testGuestWatchdog: { requiredAccess: 'operator' },
  disarmNodeWatchdog: { requiredAccess: 'operator' },
  armNodeWatchdog: { requiredAccess: 'operator' },
  runProof: { requiredAccess: 'operator' },
  planProof: { requiredAccess: 'operator', auditDescription: 'a recovery test plan' },
  hardwareTimer: { requiredAccess: 'operator' },
  drainHost: { requiredAccess: 'operator' },
  runUpdate: { requiredAccess: 'operator' },
  pauseUpdate: { requiredAccess: 'operator' },
  resumeUpdate: { requiredAccess: 'operator' },
  abortUpdate: { requiredAccess: 'operator' },
  planUpdate: { requiredAccess: 'operator', auditDescription: 'an update plan' },
  reload: { requiredAccess: 'operator', auditDescription: 'a configuration reload' },
  testChannels: { requiredAccess: 'operator', auditDescription: 'a test message' },
  drill: { requiredAccess: 'operator', auditDescription: 'a notification drill' },
  lookAtUps: { requiredAccess: 'operator', auditDescription: 'a status update from every UPS' },
  rehearseUps: { requiredAccess: 'operator', auditDescription: 'a rehearsal of the power failure plan' },
  upsCommand: { requiredAccess: 'operator', auditDescription: 'a UPS command' },
  upsSet: { requiredAccess: 'operator', auditDescription: 'a change to a UPS variable' },
  upsForce: { requiredAccess: 'operator', auditDescription: 'a forced shutdown' },
}
