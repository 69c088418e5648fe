import { render } from 'preact'
import { startLiveUpdates } from './data/live.ts'
import { isKiosk } from './data/route.ts'
import { Page } from './frame/page.tsx'

// Polyfill `Map.groupBy` for iOS 16. The page needs no other polyfill there.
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
