import { constants, DatabaseSync } from 'node:sqlite'
import { expect, test } from 'vitest'
import {
  alertUpdate,
  sampleDelivery,
  sampleHeldEvent,
  sampleIncident,
  sampleIncidentEvent,
  sampleNotification,
} from '../../../test/support/store/alerts/samples.ts'
import type { AlertRows } from '../../ports/alert-store.ts'
import { loadBundledMigrations, migrate } from '../migrate.ts'
import { Writer } from '../writer.ts'
import { SqliteAlertStore } from './alert-store.ts'
import { AlertRetention } from './retention.ts'

/** Full scans are allowed for shifting rows after a clock jump and for counting the inbox. */
const MAY_SCAN = /^update \w+ (?:indexed by \w+ )?set \w+_ms = |^select count\(\*\) from inbox /
/** These scans are over virtual tables or results with a bounded length. */
const NO_TABLE = /^SCAN (?:json_each|pragma_table_info|CONSTANT ROW|waits)/

/** This calls every method of the interface, so that every statement is prepared. */
const CALLS: Record<keyof AlertRows, (rows: AlertRows) => unknown> = {
  inbox: (rows) => rows.inbox(10),
  removeInboxRows: (rows) => rows.removeInboxRows([1]),
  findFiringIncident: (rows) => rows.findFiringIncident('f'),
  findLatestIncident: (rows) => rows.findLatestIncident('f'),
  incidents: (rows) => rows.incidents([1]),
  firingIncidents: (rows) => rows.firingIncidents(0, 10),
  findWatchdogIncidents: (rows) => rows.findWatchdogIncidents({ host: 'a', device: 'b' }),
  listMutedIncidents: (rows) => rows.listMutedIncidents(0, 10),
  listIncidentsDueForReminder: (rows) => rows.listIncidentsDueForReminder(1, 10),
  insertIncident: (rows) => rows.insertIncident(sampleIncident('f')),
  updateIncident: (rows) => rows.updateIncident({ ...sampleIncident('f'), id: 1 }),
  addTimelineEntries: (rows) => rows.addTimelineEntries([{ incident: 1, atMs: 1, kind: 'fired', sentence: 's' }]),
  timeline: (rows) => rows.timeline(1, 10),
  findNewestPost: (rows) => rows.findNewestPost([1, 2]),
  countInhibitedBy: (rows) => rows.countInhibitedBy(1),
  silences: (rows) => rows.silences(1),
  insertSilence: (rows) => rows.insertSilence({ matchers: [], startsMs: 1, endsMs: 2, by: 'b', comment: 'c' }),
  updateSilence: (rows) => rows.updateSilence({ id: 1, matchers: [], startsMs: 1, endsMs: 2, by: 'b', comment: 'c' }),
  holdEvent: (rows) => rows.holdEvent(sampleHeldEvent('k')),
  listDueHeldEvents: (rows) => rows.listDueHeldEvents(9_000, 10),
  removeHeldEvents: (rows) => rows.removeHeldEvents([1]),
  hasReceiverEvent: (rows) => rows.hasReceiverEvent('r', 'k'),
  insertNotification: (rows) => rows.insertNotification(sampleNotification(), [sampleIncidentEvent(1)]),
  updateNotification: (rows) => rows.updateNotification({ ...sampleNotification(), id: 1 }),
  notification: (rows) => rows.notification(1),
  listNotificationEvents: (rows) => rows.listNotificationEvents(1),
  listDueNotifications: (rows) => rows.listDueNotifications(1, 10),
  listOpenNotifications: (rows) => rows.listOpenNotifications(1),
  insertDelivery: (rows) => rows.insertDelivery(sampleDelivery(), [sampleIncidentEvent(1)]),
  updateDelivery: (rows) => rows.updateDelivery({ ...sampleDelivery(), id: 1 }),
  deliveries: (rows) => rows.deliveries([1]),
  listNotificationDeliveries: (rows) => rows.listNotificationDeliveries(1),
  listDeliveryEvents: (rows) => rows.listDeliveryEvents(1),
  findNextDueDelivery: (rows) => rows.findNextDueDelivery('discord', 1),
  nextDeliveryAtMs: (rows) => rows.nextDeliveryAtMs('discord'),
  requeueInFlightDeliveries: (rows) => rows.requeueInFlightDeliveries(1),
  listQueuedDeliveries: (rows) => rows.listQueuedDeliveries('discord', 10),
  listQueuedIncidentDeliveries: (rows) => rows.listQueuedIncidentDeliveries('discord', [1], 2, 10),
  removeDeliveryEvents: (rows) => rows.removeDeliveryEvents(1, [1], 2),
  listExpiredDeliveries: (rows) => rows.listExpiredDeliveries(1, 10),
  getChannelDeliveryState: (rows) => rows.getChannelDeliveryState('discord', 'k'),
  getEventDeliveryState: (rows) => rows.getEventDeliveryState('k'),
  findPostedMessage: (rows) => rows.findPostedMessage('discord', 1),
  putMessage: (rows) => rows.putMessage('discord', 'r', [1], 1),
  removeMessage: (rows) => rows.removeMessage('discord', 'r'),
  putRecord: (rows) => rows.putRecord('drill', 'k', 1),
  listRecords: (rows) => rows.listRecords('drill'),
  deleteRecord: (rows) => rows.deleteRecord('drill', 'k'),
  nextDueAtMs: (rows) => rows.nextDueAtMs(1),
  shiftTimes: (rows) => rows.shiftTimes(1, -1),
  clampDueTimes: (rows) =>
    rows.clampDueTimes(1, { deliveryMs: 1, groupingDelayMs: 1, quietHoursDelayMs: 1, stepMs: 1, reminderMs: 1 }),
}

test('no statement scans a whole table, and every index is used', async () => {
  const database = new DatabaseSync(':memory:')
  expect(migrate(database, loadBundledMigrations())).toEqual({ ok: true })
  const statements = new Set<string>()
  const prepare = database.prepare.bind(database)
  database.prepare = (sql) => {
    statements.add(sql)
    return prepare(sql)
  }
  const writer = new Writer(database, 'in memory')
  const store = new SqliteAlertStore(writer, { wallMs: () => 1, onUnreadable: () => undefined })
  for (const call of Object.values(CALLS)) store.transact((rows) => void call(rows))
  store.transact((rows) => rows.holdEvent(sampleHeldEvent('k2')))
  await store.accept([alertUpdate()], 1)
  for (const status of [undefined, 'firing'] as const) store.listIncidents({ status, limit: 10 })
  for (const more of [{}, { channel: 'discord' }, { states: ['dead'] as const }, { incident: 1 }]) {
    store.listDeliveries({ ...more, limit: 10 })
  }
  store.queues()
  store.inboxSize()
  store.oldestPendingTimes()
  const retention = new AlertRetention(writer, { retentionMs: 1, maxAlerts: 0 })
  const later = { wallMs: 2_000_000, bootId: 'b', monoMs: 2_000_000 }
  retention.prune({ ...later, wallMs: 0, monoMs: 0 })
  expect(retention.prune(later)).toMatchObject({ ok: true })

  const plans = [...statements].map((sql) => ({
    sql: sql.replace(/\s+/g, ' '),
    details: prepare(`explain query plan ${sql}`)
      .all()
      .map(({ detail }) => String(detail)),
  }))
  const scans = plans.flatMap(({ sql, details }) =>
    details
      .filter((detail) => /^SCAN|TEMP B-TREE/.test(detail) && !NO_TABLE.test(detail) && !MAY_SCAN.test(sql))
      .map((detail) => `${detail}: ${sql}`),
  )
  expect(plans.length).toBeGreaterThan(80)
  expect(scans).toEqual([])
  const used = new Set(plans.flatMap(({ details }) => details.map((detail) => / INDEX (\w+)/.exec(detail)?.[1])))
  const indexes = prepare(
    `select name from sqlite_schema where type = 'index' and sql is not null and tbl_name not in ('event', 'journal_piece', 'kernel_line', 'judged_reboot')`,
  )
    .all()
    .map(({ name }) => name)
  expect(indexes.filter((name) => !used.has(String(name)))).toEqual([])
  database.close()
})

test('no statement is compiled again when it is reused', () => {
  const database = new DatabaseSync(':memory:')
  migrate(database, loadBundledMigrations())
  let authorizationCount = 0
  // SQLite calls the authorizer only while it compiles a statement.
  database.setAuthorizer(() => {
    authorizationCount += 1
    return constants.SQLITE_OK
  })
  const writer = new Writer(database, 'in memory')
  const store = new SqliteAlertStore(writer, { wallMs: () => 1, onUnreadable: () => undefined })
  const listCallsThatCompile = () => {
    const names: string[] = []
    database.exec('delete from incident')
    const result = store.transact((rows) => {
      for (const [name, call] of Object.entries(CALLS)) {
        authorizationCount = 0
        call(rows)
        if (authorizationCount > 0) names.push(name)
      }
    })
    expect(result).toMatchObject({ ok: true })
    return names
  }
  expect(listCallsThatCompile()).toContain('inbox')
  expect(listCallsThatCompile()).toEqual([])
  database.close()
})
