import type { LoginServiceDeps } from '../../accounts/logins.ts'
import type { Configuration } from '../../config/configuration.ts'
import type { Access, LoginManager } from '../../ports/access.ts'
import type { AccountStore } from '../../ports/account-store.ts'

type AccessDeps = Pick<LoginServiceDeps, 'clock' | 'log'> & {
  readonly stateDirectory: string
  readonly settings: () => Configuration['http']
  readonly record: Access['record']
}

/**
 * How long to wait for the database lock. This is long enough for a concurrent `users` command to commit, and short
 * enough not to delay a probe round.
 */
const STORE_LOCK_TIMEOUT_MS = 50

/** Creates the access control of the HTTP server. The login code and its store are loaded on first use. */
export function createAccess(deps: AccessDeps): Access & { close(): void } {
  let logins: Promise<LoginManager> | undefined
  let store: AccountStore | undefined
  const load = async () => {
    const { LoginService } = await import('../../accounts/logins.ts')
    const { SqliteAccountStore } = await import('../../store/accounts.ts')
    store = new SqliteAccountStore(deps.stateDirectory, STORE_LOCK_TIMEOUT_MS)
    return new LoginService({ ...deps, store })
  }
  return {
    settings: deps.settings,
    record: deps.record,
    logins: () => (logins ??= load()),
    close: () => store?.close(),
  }
}
