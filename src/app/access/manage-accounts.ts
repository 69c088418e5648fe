import { statSync } from 'node:fs'
import { digest, hashPassword, randomSecret, TOKEN_PREFIX } from '../../accounts/secrets.ts'
import { failure } from '../../core/result.ts'
import type { Role } from '../../ports/access.ts'
import type { Account, AccountKind } from '../../ports/account-store.ts'
import { SqliteAccountStore } from '../../store/accounts.ts'
import { type StoreResult, toStoreFailure } from '../../store/failure.ts'

export const MIN_PASSWORD_LENGTH = 8
export const MAX_PASSWORD_LENGTH = 1024
/**
 * The pattern for account names. The `by` field of a command stores the name with a prefix, such as `web:anna`. The
 * length limit ensures that the prefixed name fits.
 */
const ACCOUNT_NAME_PATTERN = /^[A-Za-z0-9][\w.@-]{0,47}$/
const STORE_LOCK_TIMEOUT_MS = 5_000

type AccountIdentity = { readonly name: string; readonly role: Role }

export async function addUser(directory: string, { password, ...user }: AccountIdentity & { password: string }) {
  return checkPassword(password) ?? addAccount(directory, { ...user, kind: 'user', hash: await hashPassword(password) })
}

/** Creates a token and returns it. Only its hash is stored. */
export function addToken(
  directory: string,
  account: AccountIdentity & Pick<Account, 'expiresMs'>,
): StoreResult<{ token: string }> {
  const token = TOKEN_PREFIX + randomSecret()
  const added = addAccount(directory, { ...account, kind: 'token', hash: digest(token) })
  return added.ok ? { ok: true, token } : added
}

/** Changes a user's password and ends that user's sessions. */
export async function setPassword(directory: string, name: string, password: string): Promise<StoreResult> {
  const validationError = checkPassword(password)
  if (validationError !== undefined) return validationError
  const hash = await hashPassword(password)
  const changed = withAccountStore(directory, (store) => store.setPassword(name, hash))
  return changed.ok && !changed.value ? accountNotFoundError('user', name) : changed
}

export function removeAccount(directory: string, kind: AccountKind, name: string): StoreResult {
  const removed = withAccountStore(directory, (store) => store.remove(kind, name))
  return removed.ok && !removed.value ? accountNotFoundError(kind, name) : removed
}

export function listAccounts(directory: string, kind: AccountKind) {
  return withAccountStore(directory, (store) => store.list(kind))
}

function addAccount(directory: string, account: Omit<Account, 'createdMs'>): StoreResult {
  const { kind, name } = account
  const validationError = checkName(name)
  if (validationError !== undefined) return validationError
  const added = withAccountStore(directory, (store) => store.add({ ...account, createdMs: Date.now() }))
  if (!added.ok || added.value) return added
  return failure(
    'exists',
    `A ${kind} called ${name} already exists. Choose another name, or remove the existing ${kind} first.`,
  )
}

function accountNotFoundError(kind: AccountKind, name: string) {
  return failure('missing', `There is no ${kind} called ${name}. Run \`${kind}s list\` to see all ${kind}s.`)
}

/** Returns an error if the user name or password is invalid, and undefined otherwise. */
export function validateCredentials(name: string, password: string) {
  return checkName(name) ?? checkPassword(password)
}

function checkName(name: string) {
  if (ACCOUNT_NAME_PATTERN.test(name)) return undefined
  return failure(
    'invalid',
    'A name must start with a letter or digit, be at most 48 characters long, and contain only letters (a to z), digits and the characters . @ _ -',
  )
}

function checkPassword(password: string) {
  if (password.length < MIN_PASSWORD_LENGTH || password.length > MAX_PASSWORD_LENGTH) {
    return failure('invalid', `A password must have ${MIN_PASSWORD_LENGTH} to ${MAX_PASSWORD_LENGTH} characters.`)
  }
  if (!/[\p{Cc}\uFFFD]/u.test(password)) return undefined
  return failure(
    'invalid',
    'A password must be one line of UTF-8 without control characters (arrow keys can insert them).',
  )
}

/**
 * Calls `use` with the account store. If the process runs as root, it first switches to the user that owns the
 * directory, so that the service can open newly created files. Switching also prevents the service user from
 * redirecting root's writes with a symlink.
 */
function withAccountStore<Value>(
  directory: string,
  use: (store: SqliteAccountStore) => StoreResult<Value>,
): StoreResult<Value> {
  const store = new SqliteAccountStore(directory, STORE_LOCK_TIMEOUT_MS)
  let rootGroup: number | undefined
  try {
    const owner = statSync(directory, { throwIfNoEntry: false })
    if (process.geteuid?.() === 0 && owner !== undefined && owner.uid !== 0) {
      rootGroup = process.getegid?.()
      process.setegid?.(owner.gid)
      process.seteuid?.(owner.uid)
    }
    return use(store)
  } catch (error) {
    return toStoreFailure(error, `The state directory ${directory} cannot be used`)
  } finally {
    store.close()
    if (rootGroup !== undefined) {
      process.seteuid?.(0)
      process.setegid?.(rootGroup)
    }
  }
}
