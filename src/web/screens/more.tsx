import type { Overview } from '../../api/page.ts'
import { toRelativeUrl } from '../data/api-client.ts'
import { linkTo } from '../data/route.ts'
import { listScreenLinks } from '../frame/top-bar.tsx'
import { Icon } from '../parts/icon.tsx'

/** Lists the screens that do not fit into a phone's tab bar. */
export function OverflowMenuScreen({ overview }: { overview: Overview }) {
  const links = [
    ...listScreenLinks(overview)
      .filter(({ isSecondary }) => isSecondary)
      .map(({ screen, icon, label }) => ({ href: linkTo(screen), icon, label })),
    { href: toRelativeUrl('/runbook'), icon: 'book', label: 'Runbook' } as const,
  ]
  return (
    <>
      <h1>More</h1>
      <ul class="card menu">
        {links.map(({ href, icon, label }) => (
          <li key={href}>
            <a class="name row" href={href}>
              <Icon name={icon} /> {label}
            </a>
          </li>
        ))}
      </ul>
    </>
  )
}
