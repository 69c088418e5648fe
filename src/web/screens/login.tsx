import { useEffect, useRef, useState } from 'preact/hooks'
import type { Session } from '../../api/session.ts'
import { toRelativeUrl } from '../data/api-client.ts'
import { route } from '../data/route.ts'
import { logIn, SESSION_PATH } from '../data/session.ts'
import { TextField } from '../parts/fields.tsx'
import { InlineText } from '../parts/text.tsx'
import { Note } from '../parts/tone.tsx'

// The API refuses anything longer in the words of its schema.
const MAX_NAME_LENGTH = 256
const MAX_PASSWORD_LENGTH = 1024

const HOW_TO_RESET =
  'Run `proxmox-watchdog users password NAME` on the watchdog’s machine or in its container. You do not need the old one.'

/** The screen to return to after logging in, such as the alert that a notification links to. */
let destination = '#/'
function rememberDestination() {
  if (route.value.screen !== 'login') destination = location.hash || '#/'
}
rememberDestination()
route.subscribe(rememberDestination)

export function LoginScreen({ session }: { session: Session }) {
  const isLoggedIn = session.user !== undefined && session.mayRead
  useEffect(() => {
    if (isLoggedIn) location.replace(destination)
  }, [isLoggedIn])
  return (
    <div class="card login">
      <h1>Log in</h1>
      <LoginForm session={session} />
    </div>
  )
}

/**
 * The login form. It always offers a password login, because the identity provider may run on the monitored cluster and
 * be unavailable during an outage.
 */
export function LoginForm({ session }: { session: Session }) {
  const form = useRef<HTMLFormElement>(null)
  const [name, setName] = useState('')
  const [password, setPassword] = useState('')
  const [busy, setBusy] = useState(false)
  const [loginError, setLoginError] = useState<string>()
  const problem = loginError ?? session.problem
  const submit = async (event: Event) => {
    event.preventDefault()
    setBusy(true)
    const reply = await logIn({ name: name.trim(), password })
    setBusy(false)
    setPassword('')
    setLoginError(reply.ok ? undefined : reply.sentence)
    // The button has lost the focus while it was disabled.
    if (!reply.ok) form.current?.querySelector<HTMLElement>('[type=password]')?.focus()
  }
  return (
    <form ref={form} class="stack" onSubmit={submit}>
      {problem && !busy && (
        <div role="alert">
          <Note tone="critical">
            <InlineText text={problem} />
          </Note>
        </div>
      )}
      {!session.logins.password && (
        <Note tone="info">
          There is no local account yet. Add one on the watchdog’s machine: <code>proxmox-watchdog users add NAME</code>
        </Note>
      )}
      <TextField
        label="Name"
        name="username"
        autocomplete="username"
        required
        maxLength={MAX_NAME_LENGTH}
        value={name}
        onChange={setName}
      />
      <TextField
        label="Password"
        name="password"
        autocomplete="current-password"
        isSecret
        required
        maxLength={MAX_PASSWORD_LENGTH}
        value={password}
        onChange={setPassword}
      />
      <button type="submit" class="primary" disabled={busy}>
        Log in
      </button>
      {session.logins.openId && (
        <a class="button" href={toRelativeUrl(`${SESSION_PATH}/openid?to=${encodeURIComponent(destination)}`)}>
          Log in with {session.logins.openId.label}
        </a>
      )}
      {session.logins.password && (
        <details>
          <summary>Forgot your password?</summary>
          <p class="dim">
            <InlineText text={HOW_TO_RESET} />
          </p>
        </details>
      )}
    </form>
  )
}
