// `bin/node scripts/page/icons.ts` renders PNG icons from icon.svg, for phones that do not support SVG icons.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { launchBrowser } from '../../test/page/browser.ts'

const STATIC_DIR = join(import.meta.dirname, '../../src/web/static')

// The corners are made square, because a phone applies its own mask to an icon.
const svg = readFileSync(join(STATIC_DIR, 'icon.svg'), 'utf8').replace(/ rx="\d+"/, '')
await using browser = await launchBrowser()
for (const size of [192, 512]) {
  const page = await browser.newPage({ viewport: { width: size, height: size } })
  await page.setContent(`<body style="margin: 0">${svg}</body>`)
  await page.screenshot({ path: join(STATIC_DIR, `icon-${size}.png`) })
}
