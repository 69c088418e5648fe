import { expect, it } from 'vitest'
import { createPainter } from './paint.ts'
import { renderTable } from './table.ts'

const COLUMNS = [
  { title: 'NODE' },
  { title: 'VERSION', dropPriority: 2 },
  { title: 'ROOT', alignRight: true, dropPriority: 1 },
  { title: 'REMARKS', isFreeText: true },
]
const ROWS = [
  ['pve1', '9.2.11', '12 %', ''],
  ['pve2', '9.2.11', { text: '96 %', style: 'red' as const }, 'reboot required; 12 updates wait for it'],
]
const at = (columns: number) => renderTable(COLUMNS, ROWS, { paint: createPainter(false), columns })

it('a table that fits is rendered unchanged', () => {
  expect(at(0)).toEqual(at(80))
  expect(at(80)[2]).toBe('pve2  9.2.11   96 %  reboot required; 12 updates wait for it')
})

it('free text in a table is first wrapped in place, then moved below its row', () => {
  expect(at(50).slice(2)).toEqual([
    'pve2  9.2.11   96 %  reboot required; 12 updates',
    '                     wait for it',
  ])
  expect(at(40).slice(2)).toEqual(['pve2  9.2.11   96 %', '    reboot required; 12 updates wait for', '    it'])
})

it('a narrow table drops optional columns but still shows their problems', () => {
  expect(at(10)).toEqual([
    'NODE  ROOT',
    'pve1  12 %',
    'pve2  96 %',
    '    reboot',
    '    required;',
    '    12',
    '    updates',
    '    wait',
    '    for it',
  ])
  expect(at(8).slice(0, 4)).toEqual(['NODE', 'pve1', 'pve2', '    ROOT:'])
})

it('a table may have more rows than a call can have arguments', () => {
  const rows = Array.from({ length: 130_000 }, (_, index) => [`${index}`, 'on'])
  const lines = renderTable([{ title: 'NO' }, { title: 'STATE' }], rows, { paint: createPainter(false), columns: 80 })
  expect([lines.length, lines[1], lines.at(-1)]).toEqual([130_001, '0       on', '129999  on'])
})
