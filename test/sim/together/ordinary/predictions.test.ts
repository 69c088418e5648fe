import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { describeRemedy } from '../../../../src/core/risk-catalog/risk.ts'
import { openSite } from '../open-faults/known-failure.ts'
import type { Site } from '../site.ts'
import type { SiteSpec } from '../sites/traits.ts'
import { startNut } from '../sites/upsmon.ts'
import { listLeftDown, measure } from './measure.ts'
import type { OrdinaryNight } from './nights.ts'
import { ALL_NIGHTS } from './table.ts'

/** `test:deep` also plays each night with and without its remedy, and adds the sites that declined a proposal. */
const IS_DEEP = process.env.PLAY_REMEDIES === '1'

/** How a site differs from the one in the table. */
type Variation = { readonly traits?: SiteSpec; readonly prepare?: (site: Site) => void }

type Prediction = {
  readonly night: string
  /** The proposal of `setup` that the owner has declined or changed, if any. */
  readonly choice?: Variation & { readonly name: string }
  readonly risk: readonly [code: string, subject: string, remedy: string]
  /** The site after the owner has followed that remedy. */
  readonly remedied: Variation
}

const withSections = (sections: object) => (site: Site) => {
  site.watchdog.sections = sections
}
const NO_RESTARTS = { name: 'guest restarts are declined', prepare: withSections({ guests: { restart: false } }) }

const PREDICTIONS: readonly Prediction[] = [
  {
    night: 'ups-25min lone/container',
    risk: ['no-nut-primary', 'ups', 'Run upsmon as `primary`'],
    remedied: { traits: { primary: 'upsmon' } },
  },
  {
    night: 'hang three/outside swapped-cables',
    risk: ['outlet-unproven', 'pve3', 'outlets verify'],
    // The test changes nothing by itself. It shows the owner which outlets to correct.
    remedied: { traits: { mapping: undefined } },
  },
  {
    night: 'ups-empty lone/container last-state',
    risk: ['boot-untested', 'pve1', 'not "Last State"'],
    remedied: { traits: { firmware: undefined } },
  },
  {
    night: 'ups-empty lone/outside forgets-wake',
    risk: ['boot-untested', 'pve1', '"Power On"'],
    remedied: { traits: { firmware: undefined } },
  },
  {
    night: 'crash lone/outside',
    choice: NO_RESTARTS,
    risk: ['guest-stays-down', 'minecraft', '"Start at boot"'],
    remedied: {
      prepare(site) {
        NO_RESTARTS.prepare(site)
        for (const guest of site.cluster.guests) Object.assign(guest, { onboot: true })
      },
    },
  },
  {
    night: 'guest-killed lone/outside',
    choice: NO_RESTARTS,
    risk: ['no-guest-restart', 'postgres', '--restart-guests'],
    remedied: {},
  },
  {
    night: 'blackout-10s-nas lone/outside',
    choice: { name: 'setup ran unattended', prepare: withSections({ guests: {} }) },
    risk: ['no-guest-restart', 'postgres', '--restart-guests'],
    remedied: {},
  },
  {
    night: 'ups-20min-usb lone/container',
    choice: { name: 'staying up is declined', traits: { stayUp: 'no' } },
    risk: ['stays-off', 'pve1', '`ups.stayUp`'],
    remedied: {},
  },
  {
    night: 'hang lone/outside',
    choice: { name: 'act mode is declined', prepare: withSections({ mode: 'dry-run' }) },
    risk: ['dry-run', '', 'setup act'],
    remedied: {},
  },
]

function varyNight(name: string, { traits }: Variation = {}): OrdinaryNight {
  const night = ALL_NIGHTS.find((each) => each.name === name) as OrdinaryNight
  return { ...night, story: { ...night.story, site: { ...night.story.site, ...traits } } }
}

async function playNight(name: string, variation: Variation = {}): Promise<string[]> {
  return listLeftDown((await measure(varyNight(name, variation), variation.prepare)).gaps)
}

test('every night of the table that does not end whole has a prediction', () => {
  const table = readFileSync(new URL('table.md', import.meta.url), 'utf8')
  // The watchdog promises only a warning for an application that it has found by itself.
  const promised = ALL_NIGHTS.filter(({ course }) => course !== 'only warned')
  const broken = promised.map(({ name }) => name).filter((name) => table.includes(`| ${name} | NO |`))
  expect(PREDICTIONS.filter(({ choice }) => choice === undefined).map(({ night }) => night)).toEqual(broken)
})

for (const { night, choice, risk, remedied } of PREDICTIONS) {
  if (choice !== undefined && !IS_DEEP) continue
  const [code, subject, remedy] = risk
  const title = `the night "${night}"${choice === undefined ? '' : `, if ${choice.name},`}`

  test(`${title} is predicted by ${code}`, async () => {
    const spec = varyNight(night, choice).story.site
    const { site } = await openSite(spec, (site) => {
      startNut(site, spec)
      choice?.prepare?.(site)
    })
    const found = site.watchdog.daemon
      ?.risks()
      .find((each) => each.code === code && `${each.subjects}`.includes(subject))
    expect(found && describeRemedy(found)).toContain(remedy)
  })

  if (!IS_DEEP) continue
  test(`${title} ends whole only with the remedy`, async () => {
    expect(await playNight(night, choice)).not.toEqual([])
    expect(await playNight(night, remedied)).toEqual([])
  })
}
