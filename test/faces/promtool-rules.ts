import { describe, expect, it } from 'vitest'
import { runChild } from '../../src/io/process/run-child.ts'
import { missingPeers, peer } from '../peers/find-peer.ts'

/**
 * Defines tests that lint a file of alert rules and run its unit tests with a real promtool. `what` names the rules in
 * the skip message.
 */
export function testRulesWithPromtool(what: string, rules: string, ruleTests: string): void {
  const missing = missingPeers('promtool')
  if (missing !== undefined) console.warn(`skipped: promtool check and test ${what}, because ${missing}`)

  describe.skipIf(missing !== undefined)('promtool', () => {
    const found = peer('promtool')
    const command = 'path' in found ? found.path : 'promtool'

    it.each([
      ['check rules', ['check', 'rules', '--lint=all', '--lint-fatal', rules]],
      ['test rules', ['test', 'rules', ruleTests]],
    ])('promtool %s succeeds', async (_, args) => {
      const outcome = await runChild({ command, args, timeoutMs: 50_000 })
      const said = outcome.stdout + outcome.stderr
      expect(outcome.termination, said).toEqual({ kind: 'exited', exitCode: 0 })
      expect(said).toMatch(/SUCCESS/)
    })
  })
}
