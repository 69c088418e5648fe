import axe from 'axe-core'
import type { Page } from 'playwright-core'

/**
 * Returns the accessibility problems of a page, including horizontal overflow. It runs all default axe-core rules in
 * the light theme, and the contrast rule in the dark theme.
 */
export async function accessibilityProblems(page: Page): Promise<string[]> {
  if (!(await page.evaluate(() => 'axe' in window))) await page.evaluate(axe.source)
  const barriers: string[] = []
  for (const [colorScheme, rules] of [
    ['dark', { runOnly: ['color-contrast'] }],
    ['light', {}],
  ] as const) {
    await page.emulateMedia({ colorScheme, reducedMotion: 'reduce' })
    const options = JSON.stringify({ ...rules, preload: false, resultTypes: ['violations'] })
    const found = await page.evaluate<axe.Result[]>(`axe.run(${options}).then(({ violations }) => violations)`)
    for (const { id, nodes } of found)
      barriers.push(`${id} (${colorScheme}): ${nodes[0]?.html} ${nodes[0]?.failureSummary}`)
  }
  const widthPx = await page.evaluate(() => document.documentElement.scrollWidth)
  if (widthPx > page.viewportSize()!.width) barriers.push(`it is ${widthPx} px wide, and scrolls sideways`)
  return barriers
}
