import { existsSync } from 'node:fs'
import { join, posix } from 'node:path'
import { describe, expect, test } from 'vitest'
import { RULES } from './sim/together/sites/findings.ts'
import { circlesIn } from './tidy/circles.ts'
import { forbidden, importsOf } from './tidy/directions.ts'
import { ownFiles, places, root, text } from './tidy/files.ts'

const listed = ownFiles()
const reason = listed === undefined ? 'this is no git checkout, so which files are ours is not known' : undefined
if (reason !== undefined) console.warn(`skipped: tidiness: ${reason}`)

const files = listed ?? []
const code = files.filter((path) => /\.(?:tsx?|mjs|js|sql|css|html)$/.test(path))
const sources = files.filter((path) => /^src\/.*\.tsx?$/.test(path) && !path.endsWith('.test.ts'))
const prose = files.filter((path) => path.endsWith('.md'))
const readable = files.filter((path) =>
  /\.(?:tsx?|mjs|js|sql|css|html|md|json|ya?ml|service|sh|env)$|(?:^|\/)[^.]+$/.test(path),
)
const own = (path: string) => !path.startsWith('test/tidy')

describe.skipIf(reason)('files and folders', () => {
  test('no file or folder has a vague name such as utils or helpers', () => {
    const vague = /(?:^|[/.-])(?:utils?|helpers?|common|managers?|misc)(?:[/.-]|$)/i
    expect(files.filter((path) => vague.test(path))).toEqual([])
  })

  test('every simulation of a whole site is in the folder of its feature', () => {
    expect(files.filter((path) => /^test\/sim\/together\/[^/]+\.test\.ts$/.test(path))).toEqual([])
  })

  test('the code has no leftover markers or focused tests', () => {
    expect(places(code.filter(own), /\b(?:TODO|FIXME|XXX)\b|(?<!') not implemented/)).toEqual([])
    expect(places(code.filter(own), /\b(?:test|it|describe|suite)\.only\b/)).toEqual([])
  })

  test('no file contains a path or registry address of a developer’s machine', () => {
    const machine =
      /(?<![\w.])\/(?:work|root|home\/\w+)\/|https?:\/\/[\w.-]*(?:npmjs|npmmirror|artifactory|verdaccio)[\w.-]*/
    expect(places(readable.filter(own), machine)).toEqual([])
  })
})

describe.skipIf(reason)('import directions', () => {
  test('every import follows the allowed directions', () => {
    const wrong = sources.flatMap((path) =>
      importsOf(text(path)).flatMap((specifier) => {
        const why = forbidden(path, specifier)
        return why === undefined ? [] : [`${path} imports ${specifier}: ${why}`]
      }),
    )
    expect(wrong).toEqual([])
  })

  test('only the starter builds an action that starts a guest', () => {
    // The converter only recognizes an action that has been sent.
    const allowed = ['src/core/guests/start/starter.ts', 'src/core/migration/rows/update-actions.ts']
    const others = sources.filter((path) => !allowed.includes(path))
    expect(places(others, /(?<!readonly )do: '(?:start-guest|clear-backup-lock|request-ha-state)'/)).toEqual([])
  })

  test('only core/start chooses a MAC address or wakes a host', () => {
    // The forecast in core/plan has a model of the site, which receives the packets.
    const others = sources.filter((path) => /^src\/core\/(?!start\/|state\/|support\/|plan\/|migration\/)/.test(path))
    expect(places(others, /do: 'wake'|kind: 'wake-on-lan'|\.wakeOnLan\b|\bwakeable\b|\bwaking:/)).toEqual([])
  })

  test('there is one type of risk, and no further screen or command goes around the list', () => {
    const others = sources.filter((path) => !/^src\/(?:core\/risk-catalog|api)\//.test(path))
    expect(places(others, /\btype (?!AcceptedRisk)\w*(?:Risk|ProtectionGap|AuditFinding|ReturnOutlook) =/)).toEqual([])
    const screens = sources.filter((path) => /^src\/(?:cli|web|http|api)\//.test(path))
    expect(places(screens, /\bcreateRisk\b/)).toEqual([])
    const finder = /(?:core|config)\/(?:risks\/(?!acceptance|rule)|.*(?:risks|-findings)\.ts$)/
    expect(screens.filter((path) => importsOf(text(path)).some((from) => finder.test(from))).sort()).toEqual([
      'src/cli/commands/config.ts',
      'src/cli/setup/finish.ts',
      'src/cli/ups/plan.ts',
      'src/http/metrics/collect-ups.ts',
      'src/http/page/forecasting.ts',
      'src/http/page/preview.ts',
    ])
  })

  test('no decision can know that a risk was accepted', () => {
    const deciders = sources.filter((path) =>
      /^src\/core\/(?!risks\/|risk-catalog\/|alerts\/routing\/|alert-catalog\/types)/.test(path),
    )
    expect(places(deciders, /risks\/acceptance\.ts|\bAcceptedRisk\b/)).toEqual([])
  })

  test('one file acts on the setting alerts.ring', () => {
    expect(sources.filter((path) => text(path).includes('ringsWhenNeeded')).sort()).toEqual([
      'src/config/alerting.ts',
      'src/core/alerts/policy.ts',
      'src/core/problems/posting/ring-modes.ts',
    ])
  })

  test('only presence reads the evidence that it stores about a host', () => {
    const readers = sources.filter((path) => !/^src\/(?:core\/(?:power\/presence|state|support)|store)\//.test(path))
    expect(places(readers, /\b(?:standbySince|startingSince|isSilenceWatched)\b/)).toEqual([])
  })

  describe('the assessment is the only answer to what a guest is doing', () => {
    const readers = sources.filter((path) =>
      /^src\/(?:core\/(?:checks|problems|buttons|guests\/remedies)|engine\/alerting|http|cli)\b/.test(path),
    )

    test('no reader imports the parts that it is made of', () => {
      expect(readers.length).toBeGreaterThan(100)
      const parts = /\b(?:isLoss|wasTurnedOff|findOwnTask|findPowerTask|isReportedHung|isNodeDead|CONSOLE_TASKS)\b/
      expect(places(readers, parts)).toEqual([])
    })

    test('no reader asks the evidence for a hang, a wait or the cause of a stop', () => {
      expect(places(readers, /\b(?:findHang|findSignWait)\?\.\(|(?:run\?|\]\?)\.stop\?\.cause/)).toEqual([])
    })
  })
})

describe.skipIf(reason)('circles', () => {
  const edges = sources.flatMap((path) =>
    // A lazy import is how a small declaration loads its implementation, which may use the declaration's types.
    importsOf(text(path).replaceAll('import(', 'load('))
      .filter((specifier) => specifier.startsWith('.'))
      .map((specifier) => [path, posix.join(posix.dirname(path), specifier)] as const),
  )

  test('no source files import each other in a circle, not even for types', () => {
    expect(circlesIn(edges)).toEqual([])
    expect(circlesIn([...edges, ['src/core/time.ts', 'src/core/decide.ts']])).not.toEqual([])
  })

  test('no folders of core import each other in a circle', () => {
    const between = edges
      .filter(([from]) => from.startsWith('src/core/'))
      .map((edge) => edge.map((path) => path.split('/')[2]))
      .filter(([from, to]) => from !== to)
    expect(circlesIn(between)).toEqual([])
    expect(circlesIn([...between, ['state', 'power']])).not.toEqual([])
  })
})

describe('the import rules', () => {
  test.each([
    ['src/core/a/b.ts', '../../ports/clock.ts'],
    ['src/core/guards/a.ts', '../power/presence/meter.ts'],
    ['src/core/guards/a.ts', '../power/presence/record.ts'],
    ['src/core/decide.ts', './power/presence/signs.ts'],
    ['src/core/checks/guests/a.ts', '../../assessment/excuses.ts'],
    ['src/core/recovery/a.ts', '../start/packets.ts'],
    ['src/core/problems/down/a.ts', '../grouping/types.ts'],
    ['src/core/problems/loudness/a.ts', '../wording/advice.ts'],
    ['src/core/problems/format.ts', './posting/notify.ts'],
    ['src/core/a.ts', 'zod'],
    ['src/core/a.ts', 'node:fs'],
    ['src/ports/a.ts', '../engine/b.ts'],
    ['src/ports/a.ts', 'node:fs'],
    ['src/engine/a.ts', '../store/b.ts'],
    ['src/engine/a.ts', '../config/values.ts'],
    ['src/config/a.ts', '../drivers/probes/b.ts'],
    ['src/api/a.ts', 'node:fs'],
    ['src/api/a.ts', '../http/b.ts'],
    ['src/drivers/probes/a.ts', '../../store/b.ts'],
    ['src/drivers/probes/a.ts', '../../config/load.ts'],
    ['src/drivers/probes/a.ts', '../../app/b.ts'],
    ['src/store/a/b.ts', '../../engine/b.ts'],
    ['src/drivers/power/kasa/a.ts', '../fence/b.ts'],
    ['src/drivers/channels/email/a.ts', '../../../http/b.ts'],
    ['src/clients/nut/a.ts', '../etcd/b.ts'],
    ['src/drivers/power/a.ts', '../probes/b.ts'],
    ['src/some-new-folder/a.ts', '../store/b.ts'],
    ['src/io/tls/a.ts', '../../http/b.ts'],
    ['src/lab/servers/a.ts', '../../drivers/power/kasa/b.ts'],
    ['src/lab/a.ts', '../clients/nut/b.ts'],
    ['src/http/a.ts', '../accounts/b.ts'],
    ['src/accounts/a.ts', '../store/b.ts'],
    ['src/web/a.tsx', '../http/b.ts'],
    ['src/web/a.tsx', '../config/secret.ts'],
    ['src/web/a.tsx', 'node:fs'],
    ['src/web/a.tsx', 'zod'],
    ['src/cli/a.ts', '../web/b.ts'],
    ['src/app/a.ts', '../cli/b.ts'],
    ['src/cli/a.ts', '../main.ts'],
    ['src/cli/a.ts', '../../scripts/peers.ts'],
    ['src/engine/guests/a.ts', '../../ports/write-access.ts'],
    ['src/engine/updates/a.ts', '../actions/runner.ts'],
    ['src/ports/daemon.ts', './write-access.ts'],
    ['src/http/a.ts', '../ports/write-access.ts'],
    ['src/app/ups/a.ts', '../../clients/proxmox/watch.ts'],
    ['src/app/proxmox/a.ts', '../../clients/proxmox/api/endpoint.ts'],
    ['src/app/updates/a.ts', '../../clients/ssh/updates/host-updater.ts'],
    ['src/app/daemon.ts', '../clients/ssh/run-script.ts'],
  ])('%s may not import %s', (path, specifier) => {
    expect(forbidden(path, specifier)).toBeTypeOf('string')
  })

  test.each([
    ['src/core/a/b.ts', '../time.ts'],
    ['src/core/guards/a.ts', '../power/presence/presence.ts'],
    ['src/core/decide.ts', './power/presence/record.ts'],
    ['src/ports/a.ts', '../core/time.ts'],
    ['src/ports/a.ts', 'zod'],
    ['src/config/a.ts', '../ports/probe.ts'],
    ['src/engine/a.ts', '../ports/clock.ts'],
    ['src/drivers/power/kasa/a.ts', './b.ts'],
    ['src/drivers/power/kasa/a.ts', '../../../config/secret.ts'],
    ['src/drivers/power/fence/a.ts', '../../../io/process/run-child.ts'],
    ['src/drivers/channels/email/a.ts', '../retry.ts'],
    ['src/http/a.ts', '../api/b.ts'],
    ['src/app/a.ts', '../drivers/power/kasa/b.ts'],
    ['src/web/a.tsx', '../api/b.ts'],
    ['src/web/a.tsx', 'preact/hooks'],
    ['src/lab/a.ts', 'node:http'],
    ['src/main.ts', './cli/a.ts'],
    ['src/engine/actions/a.ts', '../../ports/write-access.ts'],
    ['src/engine/guests/a.ts', '../../ports/actions.ts'],
    ['src/app/proxmox/clients.ts', '../../clients/proxmox/watch.ts'],
  ])('%s may import %s', (path, specifier) => {
    expect(forbidden(path, specifier)).toBeUndefined()
  })

  test('the import scanner recognizes every form of import', () => {
    const source = `import 'a'\nimport type { X } from "b"\nexport * from 'c'\nimport {\n  d,\n} from 'd'
      const e = await import('e')\n// import 'f'\n/** from 'g' */\nconst text = "from 'h'"`
    expect(importsOf(source).sort()).toEqual(['a', 'b', 'c', 'd', 'e'])
  })
})

describe.skipIf(reason)('documentation', () => {
  const architecture = files.includes('ARCHITECTURE.md') ? text('ARCHITECTURE.md') : undefined

  test('ARCHITECTURE.md gives the reason for each dependency and the place of each folder', (context) => {
    if (architecture === undefined) return context.skip('there is no ARCHITECTURE.md yet')
    const packages = sources.flatMap((path) => importsOf(text(path)).filter((from) => !/^(?:\.|node:)/.test(from)))
    const imported = packages.map((from) => from.split('/', from.startsWith('@') ? 2 : 1).join('/'))
    const { optionalDependencies } = JSON.parse(text('package.json'))
    const dependencies = new Set([...imported, ...Object.keys(optionalDependencies)])
    expect(dependencies).toContain('@hono/node-server')
    const folders = new Set(sources.flatMap((path) => path.match(/^src\/([^/]+)\//)?.[1] ?? []))
    expect([...dependencies].filter((name) => !architecture.includes(name))).toEqual([])
    expect([...folders].filter((name) => !architecture.includes(`${name}/`))).toEqual([])
  })

  test('every page in docs is linked from the README or another page', (context) => {
    if (!files.includes('README.md')) context.skip('there is no README.md yet')
    const pages = files.filter((path) => path.startsWith('docs/'))
    const orphans = pages.filter((page) => !prose.some((path) => path !== page && links(path).includes(page)))
    expect(orphans).toEqual([])
  })

  test('no link in the documentation is broken', () => {
    const broken = prose.flatMap((path) =>
      links(path)
        .filter((target) => !existsSync(join(root, target)))
        .map((target) => `${path} -> ${target}`),
    )
    expect(broken).toEqual([])
  })
})

describe.skipIf(reason)('the lists in docs/internals', () => {
  const [, adapters = '', , layers = ''] = text('docs/internals/structure.md').split('```')
  const listFolders = (pattern: RegExp) => [...new Set(files.flatMap((path) => pattern.exec(path)?.[1] ?? []))].sort()

  test('structure.md lists the folders of the engine and the adapters', () => {
    const named = adapters.split(/\n(?=\S)/).flatMap((entry) => {
      const [parent] = entry.split('/')
      return [...entry.matchAll(/^ {2}([\w-]+\/)/gm)].map(([, folder]) => `${parent}/${folder}`)
    })
    expect(named.sort()).toEqual(listFolders(/^src\/((?:engine|clients|io|store|http)\/[^/]+\/)/))
  })

  test('structure.md lists every folder of the core, above those that it imports', () => {
    const order: string[] = layers.match(/^\S+/gm) ?? []
    expect(order.filter((name) => name.endsWith('/')).sort()).toEqual(listFolders(/^src\/core\/([^/]+\/)/))
    const findLayer = (path: string) => order.findIndex((name) => path.startsWith(`src/core/${name}`))
    const upwards = sources.flatMap((path) =>
      importsOf(text(path))
        .map((specifier) => posix.join(posix.dirname(path), specifier))
        .filter((target) => findLayer(target) >= 0 && findLayer(target) < findLayer(path))
        .map((target) => `${path} imports ${target}`),
    )
    expect(upwards).toEqual([])
  })

  test('judge.md describes the rule of every kind of finding', () => {
    const page = text('docs/internals/judge.md')
    expect(Object.entries(RULES).filter(([, rule]) => rule > 0 && !page.includes(`\n### ${rule}. `))).toEqual([])
  })

  test('every source file and folder that the pages for developers name exists', () => {
    const pages = prose.filter((path) => /^(?:docs\/internals\/|ARCHITECTURE|CONTRIBUTING)/.test(path))
    const allPaths = files.map((path) => `/${path}\n`).join('')
    // A name in capitals is a placeholder, and dist/ is made by the build.
    const isTracked = (name: string) => !/[A-Z]|^dist\//.test(name)
    const missing = pages.flatMap((page) =>
      [...text(page).matchAll(/`(\w[\w./-]*(?:\.tsx?|\/))`/g)]
        .filter(([, name = '']) => isTracked(name) && !allPaths.includes(`/${name}`))
        .map(([, name]) => `${page}: ${name}`),
    )
    expect(missing).toEqual([])
  })
})

describe('dependencies', () => {
  type Locked = { readonly hasInstallScript?: boolean; readonly resolved?: string }
  const locked: [string, Locked][] = Object.entries(JSON.parse(text('package-lock.json')).packages)

  test('no dependency has an install script', () => {
    expect(locked.filter(([, { hasInstallScript }]) => hasInstallScript)).toEqual([])
  })

  test('the lock file contains no registry address', () => {
    expect(locked.filter(([, { resolved }]) => resolved !== undefined)).toEqual([])
  })
})

/** Returns the project files that a page links to, by their path from the root. */
function links(path: string): string[] {
  const folder = path.includes('/') ? path.slice(0, path.lastIndexOf('/')) : ''
  return [...text(path).matchAll(/\]\(([^)\s#]+)(?:#[^)]*)?\)/g)]
    .map((match) => match[1] as string)
    .filter((target) => !/^[a-z]+:/i.test(target))
    .map((target) => join(folder, target))
}
