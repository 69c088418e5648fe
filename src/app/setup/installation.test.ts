import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { Installation } from './installation.ts'

const referTo = (path: string) => `heartbeats: [{ url: { file: ${path} } }]\n`

function openFolder() {
  const folder = mkdtempSync(join(tmpdir(), 'watchdog-installation-'))
  onTestFinished(() => rmSync(folder, { recursive: true }))
  const file = join(folder, 'config.yaml')
  writeFileSync(file, 'mode: act\n')
  return { file, startRun: () => new Installation('manual', file, readFileSync(file)) }
}

test.each(['before', 'after'])('a run that is abandoned %s another saves leaves it the same secret', (order) => {
  const { startRun } = openFolder()
  const [abandoned, saving] = [startRun(), startRun()]
  const unsaved = abandoned.addFile('url', 'secret')
  const saved = saving.addFile('url', 'secret')
  if (order === 'before') abandoned.discard()
  saving.commit(referTo(saved))
  saving.discard()
  abandoned.discard()
  expect([readFileSync(saved, 'utf8'), existsSync(unsaved)]).toEqual(['secret\n', false])
})

test('neither an undone step nor an abandoned run deletes a secret that the file has been edited to use', () => {
  const { file, startRun } = openFolder()
  const run = startRun()
  const first = run.addFile('url', 'first')
  const undo = run.checkpoint()
  const second = run.addFile('url', 'second')
  writeFileSync(file, `secrets: [${first}, ${second}]\n`)
  undo()
  run.discard()
  expect([first, second].map(existsSync)).toEqual([true, true])
})

test('a secret that this run has added, or that the configuration has, is not stored twice', () => {
  const { startRun } = openFolder()
  const run = startRun()
  const path = run.addFile('url', 'secret')
  expect(run.addFile('url', 'secret')).toBe(path)
  run.commit(referTo(path))
  expect(startRun().addFile('url', 'secret')).toBe(path)
})

test('an abandoned run keeps its secrets if it cannot read which ones the configuration needs', () => {
  const { file, startRun } = openFolder()
  const run = startRun()
  const path = run.addFile('url', 'secret')
  rmSync(file)
  mkdirSync(file)
  run.discard()
  expect(existsSync(path)).toBe(true)
})
