import { readFileSync } from 'node:fs'
import { describe, expect, it } from 'vitest'
import type { AlertUpdate } from '../../core/alert-catalog/types.ts'
import { fromProxmox } from './proxmox.ts'

const NOW = Date.UTC(2025, 2, 1, 12)
const TEMPLATE = /```json\n([\s\S]*?"fields"[\s\S]*?)```/.exec(
  readFileSync(new URL('../../../docs/hooks.md', import.meta.url), 'utf8'),
)?.[1] as string

type Notification = {
  readonly title: string
  readonly message: string
  readonly severity: string
  readonly timestamp: number
  readonly fields: Readonly<Record<string, string>>
}

/**
 * Renders the template as Proxmox does: nothing is escaped by default, and `escape` and `json` behave like serde_json.
 */
function rendered(notification: Notification): string {
  return TEMPLATE.replace(/\{\{ (?:(escape|json) )?(\w+) \}\}/g, (_, how: string | undefined, name: string) => {
    const value = notification[name as keyof Notification]
    if (how === 'json') return JSON.stringify(value)
    return how === 'escape' ? JSON.stringify(value).slice(1, -1) : String(value)
  })
}

const notification = (over: Partial<Notification> = {}): Notification => ({
  title: 'vzdump backup status (pve1): backup failed',
  message: 'Details\n=======\nVMID  Name  Status\n101   "web\\1"  err\t\u0007',
  severity: 'error',
  timestamp: 1_740_830_000,
  fields: { type: 'vzdump', hostname: 'pve1', 'job-id': 'backup-17' },
  ...over,
})

const converted = (over: Partial<Notification> = {}) =>
  fromProxmox(JSON.parse(rendered(notification(over))), NOW).incoming[0] as AlertUpdate

describe('a notification of Proxmox', () => {
  it('a Proxmox notification passes through the documented template unchanged', () => {
    expect(converted()).toEqual({
      kind: 'alert',
      source: 'proxmox',
      status: 'notice',
      fingerprint: expect.stringMatching(/^[0-9a-f]{16}$/),
      labels: {
        alertname: 'ProxmoxBackupFailed',
        severity: 'error',
        host: 'pve1',
        hostname: 'pve1',
        type: 'vzdump',
        job_id: 'backup-17',
        title: 'vzdump backup status (pve1): backup failed',
      },
      annotations: {
        summary: 'vzdump backup status (pve1): backup failed',
        description: notification().message.trim(),
      },
      severity: 'critical',
      startsMs: 1_740_830_000_000,
    })
  })

  it.each([
    ['info', 'info'],
    ['notice', 'info'],
    ['warning', 'warning'],
    ['error', 'critical'],
    ['unknown', 'warning'],
    ['something new', 'warning'],
  ])('the Proxmox severity %s maps to %s', (severity, meant) => {
    expect(converted({ severity }).severity).toBe(meant)
  })

  it.each([
    ['vzdump', 'info', 'ProxmoxBackup'],
    ['fencing', 'error', 'ProxmoxFencing'],
    ['replication', 'error', 'ProxmoxReplicationFailed'],
    ['package-updates', 'info', 'ProxmoxPackageUpdates'],
    ['system-mail', 'unknown', 'ProxmoxSystemMail'],
    ['gc', 'error', 'ProxmoxGcFailed'],
    ['tape-backup', 'info', 'ProxmoxTapeBackup'],
    ['', 'info', 'ProxmoxNotification'],
    ['__proto__', 'info', 'ProxmoxProto'],
  ])('a Proxmox notification of type %s and severity %s is named %s', (type, severity, name) => {
    expect(converted({ severity, fields: { type } }).labels.alertname).toBe(name)
  })

  it('two Proxmox notifications that differ only in their title are separate alerts', () => {
    const mail = (title: string) => converted({ title, fields: { type: 'system-mail' } }).fingerprint
    expect(mail('SMART error on sda')).not.toBe(mail('SMART error on sdb'))
  })

  it('a Proxmox notification with fewer fields than the template is accepted', () => {
    const bare = (payload: unknown) => fromProxmox(payload, NOW).incoming[0]
    expect(bare({ title: 'Test notification' })).toMatchObject({ severity: 'warning', startsMs: NOW })
    expect(bare({ message: 'first line\nsecond' })).toMatchObject({ annotations: { summary: 'first line' } })
    expect(bare({ title: 'x', timestamp: '1740830000' })).toMatchObject({ startsMs: 1_740_830_000_000 })
    expect(bare({ title: 'x', fields: null, more: [1] })).toMatchObject({ extra: { more: [1] } })
    expect(bare({ title: 'x', fields: { 'a b': 5, '1x': true } })).toMatchObject({ labels: { a_b: '5', _1x: 'true' } })
  })

  it('a long log in a Proxmox notification is truncated', () => {
    const { annotations } = converted({ message: 'line\n'.repeat(100_000) })
    expect(annotations.description?.length).toBe(8192)
    expect(annotations.watchdog_cut).toBe('annotations truncated: 1 (the limit is 8,192 characters)')
  })

  it.each([
    [null, 'expected an object'],
    [{}, 'title and message are both missing'],
  ])('the Proxmox payload %j is rejected', (payload, reason) => {
    const { incoming, reasons } = fromProxmox(payload, NOW)
    expect(incoming).toEqual([])
    expect(reasons[0]).toContain(reason)
  })

  it.each([
    [{ title: 5 }, { labels: { title: '5' } }, ''],
    [{ title: 'x', severity: 'ERROR', fields: { type: 'vzdump' } }, { severity: 'critical' }, ''],
    [{ title: 'x', severity: 5 }, { severity: 'warning', labels: { severity: '5' } }, ''],
    [{ title: 'x', fields: 'type=vzdump' }, { extra: { fields: 'type=vzdump' } }, 'fields: expected an object'],
    [{ title: 'x', timestamp: 'now' }, { startsMs: NOW }, 'timestamp: expected Unix time'],
    [{ title: 'x', timestamp: -1 }, { startsMs: NOW }, 'timestamp: expected Unix time'],
    [{ title: 'x', timestamp: 5e-324 }, { startsMs: NOW }, 'timestamp: expected Unix time'],
    [{ title: 'x', timestamp: 1e300 }, { startsMs: NOW }, 'timestamp: expected Unix time'],
  ])('the Proxmox payload %j is accepted, and its invalid fields are reported', (payload, expected, reason) => {
    const { incoming, reasons } = fromProxmox(payload, NOW)
    expect(incoming).toMatchObject([expected])
    expect(reasons.join()).toContain(reason)
  })
})
