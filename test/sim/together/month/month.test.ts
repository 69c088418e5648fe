import { beforeAll, describe, expect, test } from 'vitest'
import { HOUR_MS } from '../../../../src/core/time.ts'
import type { Post } from '../ordinary/posts.ts'
import { DAYS, listAppointments } from './calendar.ts'
import { HOMES, Home } from './home.ts'
import { describeDays, readMonthFile, updateMonthFile } from './month-file.ts'
import { listWarnings, type Mistakes, playMonth } from './play.ts'
import { hearOnTelegram } from './telegram.ts'

const { MONTH_DAYS = DAYS.length, DIARY, UPDATE_GOLDEN } = process.env
const PLAYED_DAYS = DAYS.slice(0, Number(MONTH_DAYS))
/** An owner who hears more than this mutes the chat. */
const MAX_SOUNDS = 10

// The weekly report is due at a local time.
process.env.TZ = 'UTC'

/** Breaks several things, and returns the alerts that have not fired for them an hour later. */
async function findUnnoticedFaults({ site, vaultFaults }: Home): Promise<string[]> {
  site.act({ kind: 'disk-fail', host: 'pve1', disk: 'sdb' })
  site.act({ kind: 'guest-disk-full', guest: 'nextcloud' })
  for (const guest of ['nextcloud', 'postgres']) site.act({ kind: 'application-die', guest, how: 503 })
  site.act({ kind: 'application-die', guest: 'webshop' })
  vaultFaults.add('verify-fail')
  const unnoticed = new Set([
    'PveZfs',
    'PveGuestDiskFull',
    'PbsVerificationFailed',
    'PveApplicationDown',
    'PveApplicationMissing/main/100',
    'PveApplicationMissing/main/101',
  ])
  await site.pass(HOUR_MS, () => {
    for (const name of unnoticed) if (listWarnings(site).some(({ key }) => key.startsWith(name))) unnoticed.delete(name)
    return unnoticed.size === 0
  })
  return [...unnoticed]
}

const titlesOf = (posts: readonly Post[]) => posts.map(({ text }) => text.split('\n')[0])

describe.each(Object.entries(HOMES))('a lived-in month on %s', (name, spec) => {
  let home: Home
  let mistakes: Mistakes
  let posts: readonly Post[]
  let unnoticedFaults: readonly string[]

  beforeAll(async () => {
    home = new Home(spec)
    const { site, audience } = home
    const play = async () => {
      mistakes = await playMonth(home, PLAYED_DAYS.length)
      const arrivals = audience.on('telegram', 'post')
      unnoticedFaults = await findUnnoticedFaults(home)
      return arrivals
    }
    const arrivals = await play().finally(() => site.watchdog.close())
    if (DIARY) process.stdout.write(`\n${[name, ...site.diary].join('\n')}\n`)
    expect(site.faults).toEqual([])
    posts = await hearOnTelegram(arrivals)
  }, 2 * HOUR_MS)

  test('nothing rings', () => {
    expect(titlesOf(posts.filter(({ loudness }) => loudness === 'rings'))).toEqual([])
  })

  test('at most ten posts make a sound on Telegram', () => {
    const titles = titlesOf(posts.filter(({ loudness }) => loudness !== 'silent'))
    expect(titles.length, titles.join('\n')).toBeLessThanOrEqual(MAX_SOUNDS)
  })

  test('the watchdog makes the changes that are needed, and no others', () => {
    expect([...mistakes.needlessChanges, ...mistakes.missingChanges]).toEqual([])
    expect(home.site.cluster.nodes.flatMap(({ health }) => health.wokenDisks)).toEqual([])
  })

  test('no check warns about an oddity, routine work or a Backup Server that sleeps', () => {
    expect(mistakes.falseWarnings).toEqual([])
  })

  test('the checks are not blind', () => {
    expect([...mistakes.missingWarnings, ...unnoticedFaults]).toEqual([])
    const paths = ['vault', 'attic'].map((server) => `${server} /admin/datastore/tank/snapshots`)
    expect([...home.answered]).toEqual(expect.arrayContaining(paths))
  })

  test('the posts are those in month.txt', () => {
    const sections = describeDays(name, PLAYED_DAYS, listAppointments(home.site), posts)
    if (UPDATE_GOLDEN === '1') updateMonthFile(sections)
    const committed = readMonthFile()
    const hint = 'If this is intended, run UPDATE_GOLDEN=1 npm test -- together/month/month'
    for (const [day, text] of sections) expect.soft(text, `${day}. ${hint}`).toBe(committed.get(day))
  })
})
