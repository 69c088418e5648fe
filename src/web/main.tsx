import { render } from 'preact'
import { stayConnected } from './data/live.ts'
import { isKiosk } from './data/route.ts'
import { Page } from './frame/page.tsx'

document.documentElement.classList.toggle('kiosk', isKiosk)
stayConnected()
render(<Page />, document.getElementById('page') as HTMLElement)
