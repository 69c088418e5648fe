import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { COMMON_APPLICATIONS, explainForbiddenPort } from '../src/core/guests/applications/ports.ts'

test('the manual lists exactly the ports that a scan tries', () => {
  const manual = readFileSync(new URL('../docs/guest-details.md', import.meta.url), 'utf8')
  const listed = [...manual.matchAll(/^- (HTTPS?|DNS): ([\d,\s]+)/gm)].flatMap(([, protocol, ports]) =>
    ports.split(',').map((port) => `${protocol.toLowerCase()} ${port.trim()}`),
  )
  const tried = COMMON_APPLICATIONS.map(({ protocol, port }) => `${protocol} ${port}`)
  expect(listed.sort()).toEqual(tried.sort())
})

test('a scan tries no port of SSH, a database or a printer', () => {
  expect(COMMON_APPLICATIONS.filter(explainForbiddenPort)).toEqual([])
})
