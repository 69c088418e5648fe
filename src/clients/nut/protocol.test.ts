import { expect, test } from 'vitest'
import { splitWords } from './protocol.ts'

test.each([
  ['VAR ups ups.model "19\\" rack"', ['VAR', 'ups', 'ups.model', '19" rack']],
  ['VAR ups ups.model "19" rack"', ['VAR', 'ups', 'ups.model', '19" rack']],
  ['VAR ups ups.model "Tower', ['VAR', 'ups', 'ups.model', 'Tower']],
  ['VAR UPS Tower 2 ups.status "OB LB"', ['VAR', 'UPS Tower 2', 'ups.status', 'OB LB']],
  ['VAR ups ups.status OB LB', ['VAR', 'ups', 'ups.status', 'OB LB']],
  ['VAR ups ups.serial', ['VAR', 'ups', 'ups.serial', '']],
  ['UPS UPS Tower "In the rack"', ['UPS', 'UPS Tower', 'In the rack']],
  ['UPS ups', ['UPS', 'ups', '']],
  ['CMD UPS Tower load.off', ['CMD', 'UPS Tower', 'load.off']],
  ['HTTP/1.1 "400', undefined],
])('the NUT response %s is read as its server means it', (line, words) => {
  expect(splitWords(line)).toEqual(words)
})
