import { render } from 'preact'
import { startLiveUpdates } from './data/live.ts'
import { isKiosk } from './data/route.ts'
import { Page } from './frame/page.tsx'

// This polyfill is the only one that phones on iOS 16 need.
Map.groupBy ??= (items, keyOf) => {
  const groups = new Map()
  for (const [index, item] of [...items].entries()) {
    const key = keyOf(item, index)
    if (!groups.has(key)) groups.set(key, [])
    groups.get(key).push(item)
  }
  return groups
}

document.documentElement.classList.toggle('kiosk', isKiosk)
startLiveUpdates()
render(<Page />, document.getElementById('page') as HTMLElement)
