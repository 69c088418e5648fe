import { execFileSync } from 'node:child_process'
import { mkdirSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { afterEach, beforeEach, describe, expect, test } from 'vitest'
import { createStoreTempDirectory, removeDirectory, sampleBreadcrumb } from '../../test/support/store/samples.ts'
import type { Breadcrumbs } from '../ports/journal.ts'
import { formatBreadcrumb, openBreadcrumbFolder } from './breadcrumbs.ts'

let directory: string
let folder: string
let marks: Breadcrumbs
beforeEach(() => {
  directory = createStoreTempDirectory()
  folder = join(directory, 'breadcrumbs')
  marks = openBreadcrumbFolder(directory)
})
afterEach(() => removeDirectory(directory))

const names = () => readdirSync(folder)

describe('breadcrumbs', () => {
  test('an empty directory has no breadcrumbs', () => {
    expect(marks.list()).toEqual({ breadcrumbs: [], unreadable: [] })
    expect(marks.remove('i1')).toEqual({ ok: true })
  })

  test('a breadcrumb is visible to another process and is removed by its operation', () => {
    const all = [
      sampleBreadcrumb({ outlet: '0', deviceId: '8006AB' }),
      sampleBreadcrumb({ outlet: '1' }),
      sampleBreadcrumb({ operation: 'i10' }),
      sampleBreadcrumb({ operation: 'i1.', device: 'strip/2', outlet: '' }),
      sampleBreadcrumb({ operation: '../../etc', device: '../x', outlet: '../y' }),
      sampleBreadcrumb({ operation: 'x'.repeat(500), device: 'y'.repeat(500) }),
    ]
    for (const mark of all) expect(marks.put(mark)).toEqual({ ok: true })
    const listed = openBreadcrumbFolder(directory).list()
    expect(listed.unreadable).toEqual([])
    expect(listed.breadcrumbs).toHaveLength(all.length)
    expect(listed.breadcrumbs).toEqual(expect.arrayContaining(all))
    expect(marks.remove('i1')).toEqual({ ok: true })
    expect(marks.list().breadcrumbs).toEqual(expect.arrayContaining(all.slice(2)))
    expect(marks.list().breadcrumbs).toHaveLength(all.length - 2)
    for (const mark of all) expect(marks.remove(mark.operation)).toEqual({ ok: true })
    expect(names()).toEqual([])
    expect(readdirSync(directory)).toEqual(['breadcrumbs'])
  })

  test('writing a breadcrumb again replaces it, and the files are private', () => {
    marks.put(sampleBreadcrumb())
    marks.put(sampleBreadcrumb({ reason: 'second' }))
    expect(marks.list().breadcrumbs).toEqual([sampleBreadcrumb({ reason: 'second' })])
    expect(statSync(folder).mode & 0o777).toBe(0o750)
    expect(statSync(join(folder, names()[0] as string)).mode & 0o777).toBe(0o640)
  })

  test('breadcrumb file names do not confuse device and outlet', () => {
    marks.put(sampleBreadcrumb({ device: 'a/b', outlet: 'c' }))
    marks.put(sampleBreadcrumb({ device: 'a', outlet: 'b/c' }))
    expect(marks.list().breadcrumbs).toHaveLength(2)
  })

  test('damaged breadcrumbs are reported and left in place, and the rest are read', () => {
    marks.put(sampleBreadcrumb())
    writeFileSync(join(folder, 'empty.json'), '')
    writeFileSync(join(folder, 'half.json'), JSON.stringify(sampleBreadcrumb()).slice(0, 40))
    writeFileSync(join(folder, 'shape.json'), JSON.stringify({ intent: 'i1' }))
    writeFileSync(join(folder, 'huge.json'), formatBreadcrumb(sampleBreadcrumb({ reason: 'x'.repeat(100_000) })))
    writeFileSync(join(folder, '.i-i1.0.json.draft'), 'what a power cut left')
    mkdirSync(join(folder, 'folder.json'))
    execFileSync('mkfifo', [join(folder, 'pipe.json')])
    const unreadable = ['empty.json', 'folder.json', 'half.json', 'huge.json', 'pipe.json', 'shape.json']
    expect(marks.list()).toEqual({ breadcrumbs: [sampleBreadcrumb()], unreadable })
    expect(marks.remove('i1')).toEqual({ ok: true })
    expect(marks.list()).toEqual({ breadcrumbs: [], unreadable })
    expect(names()).toEqual(unreadable)
  })

  test('a renamed breadcrumb is still read and removed', () => {
    marks.put(sampleBreadcrumb())
    renameSync(join(folder, names()[0] as string), join(folder, 'restored by hand.json'))
    expect(marks.list().breadcrumbs).toEqual([sampleBreadcrumb()])
    marks.remove('i1')
    expect(names()).toEqual([])
  })

  test('a breadcrumb that could not be read back is refused', () => {
    expect(marks.put(sampleBreadcrumb({ offAtMonoMs: Number.NaN }))).toMatchObject({ ok: false, code: 'invalid' })
    expect(marks.list()).toEqual({ breadcrumbs: [], unreadable: [] })
  })

  test('an obstructed breadcrumb path returns a failure instead of throwing', () => {
    writeFileSync(folder, '')
    expect(marks.put(sampleBreadcrumb())).toMatchObject({ ok: false, code: 'not-a-directory' })
    expect(marks.remove('i1')).toMatchObject({ ok: false })
    expect(marks.list()).toEqual({ breadcrumbs: [], unreadable: [folder] })
    rmSync(folder)
    expect(marks.put(sampleBreadcrumb())).toEqual({ ok: true })
  })

  test('a failed put keeps the breadcrumb that was there', () => {
    marks.put(sampleBreadcrumb())
    mkdirSync(join(folder, `.${names()[0]}.draft`))
    expect(marks.put(sampleBreadcrumb({ reason: 'second' })).ok).toBe(false)
    expect(marks.list().breadcrumbs).toEqual([sampleBreadcrumb()])
  })
})
