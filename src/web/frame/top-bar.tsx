import { useState } from 'preact/hooks'
import type { Overview } from '../../api/page.ts'
import { isKiosk, linkTo, route } from '../data/route.ts'
import { logOut, session } from '../data/session.ts'
import { Icon, type IconName } from '../parts/icon.tsx'

const MODE_BADGES = {
  armed: { label: 'Act mode', tone: 'ok', icon: 'shield' },
  paused: { label: 'Paused', tone: 'warning', icon: 'pause' },
  'dry-run': { label: 'Dry-run', tone: 'warning', icon: 'eye' },
} as const

/** A navigation link. On a phone, a link with `isSecondary` is listed on the More screen instead of in the tab bar. */
type ScreenLink = { screen: string; icon: IconName; label: string; isSecondary?: boolean }

const PARENT_SCREENS: Readonly<Record<string, string>> = { hosts: '', guest: 'guests' }

export function listScreenLinks({ clusters, ups }: Overview): ScreenLink[] {
  const hasCluster = clusters.length > 0
  const screens: (ScreenLink | false)[] = [
    { screen: '', icon: 'hosts', label: 'Overview' },
    hasCluster && { screen: 'guests', icon: 'box', label: 'Guests' },
    hasCluster && { screen: 'applications', icon: 'grid', label: 'Applications' },
    hasCluster && { screen: 'backups', icon: 'archive', label: 'Backups' },
    hasCluster && { screen: 'storage', icon: 'disks', label: 'Storage', isSecondary: true },
    ups !== null && { screen: 'ups', icon: 'bolt', label: 'UPS', isSecondary: hasCluster },
    { screen: 'alerts', icon: 'bell', label: 'Alerts' },
    { screen: 'events', icon: 'list', label: 'Events', isSecondary: hasCluster },
    { screen: 'audit', icon: 'shield', label: 'Audit', isSecondary: true },
  ]
  return screens.filter((link) => link !== false)
}

/** The navigation bar. It stays visible while scrolling, so the user can always see the watchdog's mode. */
export function TopBar({ overview }: { overview?: Overview }) {
  const mode = overview && MODE_BADGES[overview.mode.state]
  return (
    <div class="bar">
      <a class="brand name" href="#/">
        <Icon name="pulse" />
        Watchdog
      </a>
      {overview && !isKiosk && (
        <nav class="tabs" aria-label="Screens">
          {listScreenLinks(overview).map((link) => (
            <Tab key={link.screen} {...link} />
          ))}
          <Tab screen="more" icon="more" label="More" holdsCurrent={isOnSecondaryScreen(overview)} />
        </nav>
      )}
      {mode && (
        <span class={`mode badge ${mode.tone}`} title={overview.mode.sentence} aria-live="polite">
          <Icon name={mode.icon} />
          {mode.label}
        </span>
      )}
      {!isKiosk && <LoginButton />}
    </div>
  )
}

function isOnSecondaryScreen(overview: Overview): boolean {
  return listScreenLinks(overview).some(({ screen, isSecondary }) => isSecondary && screen === route.value.screen)
}

function Tab({ screen, icon, label, isSecondary, holdsCurrent }: ScreenLink & { holdsCurrent?: boolean }) {
  const current = PARENT_SCREENS[route.value.screen] ?? route.value.screen
  const isMarked = holdsCurrent || current === screen
  const visibility = isSecondary ? 'secondary' : screen === 'more' ? 'overflow' : ''
  return (
    <a class={`tab ${visibility}`} href={linkTo(screen)} aria-current={isMarked ? 'page' : undefined}>
      <Icon name={icon} />
      {label}
    </a>
  )
}

function LoginButton() {
  const [failed, setFailed] = useState(false)
  const { user, mayRead } = session.value ?? {}
  if (user === undefined)
    return mayRead && route.value.screen !== 'login' ? (
      <a class="button" href="#/login">
        Log in
      </a>
    ) : null
  if (user.via === 'proxy' || user.via === 'token') return null
  const handleLogout = async () => {
    await logOut()
    setFailed(session.value?.user !== undefined)
  }
  return (
    <button
      type="button"
      class={failed ? 'danger' : undefined}
      title={`Logged in as ${user.name}`}
      onClick={handleLogout}
    >
      {failed ? 'Retry logout' : 'Log out'}
    </button>
  )
}
