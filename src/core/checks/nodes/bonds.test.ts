import { expect, test } from 'vitest'
import { evaluateCheck } from '../../../../test/support/core/checks/scenario.ts'
import { bonds } from './bonds.ts'

const SUBJECT = 'home/pve1/bond0/eno2'
const ALERT = [`PveBondDegraded ${SUBJECT}`]
const DOWN = 'bond0: (slave eno2): link status definitely down, disabling slave'
const BOOT = 'Linux version 6.17.2-1-pve'

const evaluate = (messages: readonly string[], isFiring = false) =>
  evaluateCheck(bonds, {
    journal: { pve1: messages.map((message) => `Oct 05 03:00:00 pve1 kernel: ${message}`) },
    open: isFiring ? [{ name: 'PveBondDegraded', subject: SUBJECT, firing: true }] : [],
  })

test.each([
  DOWN,
  'bond0: (slave eno2): interface is now down',
  'bond0: (slave eno2): Enslaving as a backup interface with a down link',
])('a bond is degraded after the kernel has logged "%s"', (message) => {
  expect(evaluate(['bond0: (slave eno1): Enslaving as an active interface with an up link', message]).failing).toEqual(
    ALERT,
  )
})

test.each([
  'bond0: (slave eno2): link status definitely up, 1000 Mbps full duplex',
  'bond0: (slave eno2): Releasing backup interface',
  BOOT,
])('the alert about a bond resolves after "%s"', (message) => {
  expect(evaluate([DOWN, message], true)).toMatchObject({ failing: [], resolved: ALERT })
})

test('the alert about a bond stays open if the watchdog has seen nothing about the member', () => {
  expect(evaluate([], true).resolved).toEqual([])
})
