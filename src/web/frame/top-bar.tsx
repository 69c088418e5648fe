import { useState } from 'preact/hooks'
import type { Overview } from '../../api/page.ts'
import { isKiosk, linkTo, route } from '../data/route.ts'
import { logOut, session } from '../data/session.ts'
import { Icon, type IconName } from '../parts/icon.tsx'

const MODES = {
  armed: { label: 'Armed', tone: 'ok', icon: 'shield' },
  paused: { label: 'Paused', tone: 'warning', icon: 'pause' },
  'dry-run': { label: 'Dry-run', tone: 'warning', icon: 'eye' },
} as const

/** The navigation bar. It stays visible while scrolling, so the user can always see whether the watchdog is armed. */
export function TopBar({ overview }: { overview?: Overview }) {
  const mode = overview && MODES[overview.mode.state]
  return (
    <div class="bar">
      <a class="brand name" href="#/">
        <Icon name="pulse" />
        Watchdog
      </a>
      {overview && !isKiosk && (
        <nav class="tabs" aria-label="Screens">
          <Tab screen="" icon="hosts" label="Overview" />
          <Tab screen="alerts" icon="bell" label="Alerts" />
          {overview.clusters.length > 0 && <Tab screen="guests" icon="box" label="Guests" />}
          {overview.ups && <Tab screen="ups" icon="bolt" label="UPS" />}
          <Tab screen="events" icon="list" label="Events" />
          <Tab screen="audit" icon="shield" label="Audit" />
        </nav>
      )}
      {mode && (
        <span class={`mode badge ${mode.tone}`} title={overview.mode.sentence} aria-live="polite">
          <Icon name={mode.icon} />
          {mode.label}
        </span>
      )}
      {!isKiosk && <Account />}
    </div>
  )
}

function Tab({ screen, icon, label }: { screen: string; icon: IconName; label: string }) {
  return (
    <a class="tab" href={linkTo(screen)} aria-current={route.value.screen === screen ? 'page' : undefined}>
      <Icon name={icon} />
      {label}
    </a>
  )
}

function Account() {
  const [failed, setFailed] = useState(false)
  const { user, mayRead } = session.value ?? {}
  if (user === undefined)
    return mayRead && route.value.screen !== 'login' ? (
      <a class="button" href="#/login">
        Log in
      </a>
    ) : null
  if (user.via === 'proxy' || user.via === 'token') return null
  const leave = async () => {
    await logOut()
    setFailed(session.value?.user !== undefined)
  }
  return (
    <button type="button" class={failed ? 'danger' : undefined} title={`Logged in as ${user.name}`} onClick={leave}>
      {failed ? 'Retry logout' : 'Log out'}
    </button>
  )
}
