// Draws the app's icons from icon.svg, for phones that take no SVG: `bin/node scripts/page/icons.ts`.
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { launchBrowser } from '../../test/page/browser.ts'

const STATIC = join(import.meta.dirname, '../../src/web/static')

// With square corners: a phone cuts an icon to its own shape.
const svg = readFileSync(join(STATIC, 'icon.svg'), 'utf8').replace(/ rx="\d+"/, '')
await using browser = await launchBrowser()
for (const size of [192, 512]) {
  const page = await browser.newPage({ viewport: { width: size, height: size } })
  await page.setContent(`<body style="margin: 0">${svg}</body>`)
  await page.screenshot({ path: join(STATIC, `icon-${size}.png`) })
}
