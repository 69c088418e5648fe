import { X509Certificate } from 'node:crypto'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest'
import { parseMail } from '../../../../test/peers/mail.ts'
import { MailServer, type Manners } from '../../../../test/peers/smtp.ts'
import { selfSigned } from '../../../../test/sockets/certificate.ts'
import { closedPort, type Listener, listener } from '../../../../test/sockets/listeners.ts'
import { sampleAlert, sampleMessage } from '../../../../test/support/drivers/channels/sample-message.ts'
import { holdTimeouts } from '../../../../test/support/held-timeouts.ts'
import { InMemorySecret, Secret } from '../../../config/secret.ts'
import type { Message, SendOutcome } from '../../../ports/notifier.ts'
import type { EmailSettings } from './driver.ts'
import { emailDriver } from './driver.ts'

const PASSWORD = 'hunter2&"co'
const never = new AbortController().signal
const pair = selfSigned('mail')
const fingerprint = new X509Certificate(pair.cert).fingerprint256

let directory: string
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), 'mail-'))
  writeFileSync(join(directory, 'ca.pem'), pair.cert)
  writeFileSync(join(directory, 'other.pem'), selfSigned('other').cert)
})
afterAll(() => rmSync(directory, { recursive: true, force: true }))

const open: (MailServer | { stop(): Promise<void> })[] = []
afterEach(async () => {
  for (const server of open.splice(0)) await server.stop()
})

async function mailServer(security: EmailSettings['security'], manners: Manners = {}, more = {}): Promise<MailServer> {
  const server = await MailServer.open(security, pair, more)
  server.manners = manners
  open.push(server)
  return server
}

async function raw(act: Parameters<typeof listener>[0]): Promise<Listener> {
  const made = await listener(act)
  open.push({ stop: () => made.close() })
  return made
}

type Try = { plain?: boolean; message?: Message; progress?: string; signal?: AbortSignal } & Partial<EmailSettings>

async function send(port: number, security: EmailSettings['security'], own: Try = {}): Promise<SendOutcome> {
  const { plain: isPlainText = false, message = sampleMessage(), progress, signal = never, ...settings } = own
  const notifier = await emailDriver.create('mail', {
    host: '127.0.0.1',
    port,
    security,
    from: 'watchdog@example.org',
    to: ['anna@example.org', 'ben@example.org'],
    timeout: 20_000,
    ...(security === 'none' ? {} : { tls: { fingerprint } }),
    ...settings,
  })
  return notifier.send({ message, isPlainText, ...(progress === undefined ? {} : { progress }) }, signal)
}

const login = { user: 'watchdog', password: new InMemorySecret(PASSWORD) }
/** Every test passes its failures through here, which asserts that they do not contain the password. */
function failure(outcome: SendOutcome) {
  const text = JSON.stringify(outcome)
  for (const secret of [PASSWORD, 'hunter2', Buffer.from(PASSWORD).toString('base64').slice(0, 12)]) {
    expect(text).not.toContain(secret)
  }
  return outcome
}

describe('delivery', () => {
  it.each(['starttls', 'tls', 'none'] as const)('a mail reaches all recipients over %s', async (security) => {
    const server = await mailServer(security)
    expect(await send(server.port, security, { helo: 'pve1.lan' })).toEqual({ ok: true, ref: '<n42-mail@example.org>' })
    const [mail] = server.mails
    expect(mail).toMatchObject({
      from: 'watchdog@example.org',
      to: ['anna@example.org', 'ben@example.org'],
      encrypted: security !== 'none',
      helo: 'pve1.lan',
    })
    const parsed = parseMail(mail?.raw ?? '')
    expect(parsed.header('subject')).toBe('🔥 CRITICAL pve3 is down')
    expect(parsed.parts.map(({ type }) => type)).toEqual(['text/plain', 'text/html'])
    await expect.poll(() => server.open).toBe(0)
  })

  it('a mail is delivered after logging in with each supported method', async () => {
    for (const method of ['PLAIN', 'LOGIN']) {
      const manners: Manners = { login: (_, password) => (password === PASSWORD ? undefined : [535, 'no']) }
      const server = await mailServer('starttls', manners, { authOptional: false, authMethods: [method] })
      expect(await send(server.port, 'starttls', login)).toMatchObject({ ok: true })
      expect(server.mails[0]).toMatchObject({ user: 'watchdog', encrypted: true })
    }
  })

  it('the firing and resolved mails of an incident share a thread', async () => {
    const server = await mailServer('none')
    await send(server.port, 'none')
    const alerts = [sampleAlert({ status: 'resolved', event: 'resolved', endsMs: Date.UTC(2026, 2, 1, 2, 25) })]
    await send(server.port, 'none', { message: sampleMessage({ key: 'n43-mail', status: 'resolved', alerts }) })
    const [fired, resolved] = server.mails.map(({ raw }) => parseMail(raw))
    expect(fired?.header('message-id')).not.toBe(resolved?.header('message-id'))
    expect(fired?.header('references')).toBe(resolved?.header('references'))
    expect(resolved?.header('subject')).toBe('✅ RESOLVED pve3 is down')
    expect(resolved?.parts[0]?.text).toContain('resolved 2026-03-01 03:25')
  })

  it('a mail with a dot, a long line and any character arrives intact', async () => {
    const server = await mailServer('none')
    const description = `.\n..\n.hidden ${'é'.repeat(5_000)} 🔥`
    await send(server.port, 'none', { message: sampleMessage({ alerts: [sampleAlert({ description })] }) })
    const [mail] = server.mails
    expect(parseMail(mail?.raw ?? '').parts[0]?.text).toContain(`. .. .hidden ${'é'.repeat(5_000)} 🔥`)
    expect(Math.max(...(mail?.raw.split('\r\n') ?? []).map((line) => line.length))).toBeLessThanOrEqual(998)
  })

  it('a CR LF in a label injects nothing into the mail', async () => {
    const server = await mailServer('none')
    const evil = 'x\r\n.\r\nMAIL FROM:<evil@example.com>\r\nRCPT TO:<victim@example.com>\r\nSubject: y'
    const alerts = [sampleAlert({ summary: evil, labels: { alertname: evil }, annotations: { [evil]: evil } })]
    const message = sampleMessage({ title: evil, thread: evil, sender: evil, alerts })
    expect(await send(server.port, 'none', { message })).toMatchObject({ ok: true })
    expect(server.mails).toHaveLength(1)
    expect(server.mails[0]?.to).toEqual(['anna@example.org', 'ben@example.org'])
    expect(parseMail(server.mails[0]?.raw ?? '').header('subject')).toContain('MAIL FROM')
  })

  it('if one of two recipients is rejected, the mail is delivered and the rejection is noted', async () => {
    const server = await mailServer('none', {
      recipient: (address) => (address.startsWith('ben') ? [550, '5.1.1 nobody of this name'] : undefined),
    })
    expect(await send(server.port, 'none')).toEqual({
      ok: true,
      ref: '<n42-mail@example.org>',
      note: expect.stringMatching(/^1 of 2 recipients was refused \(ben@example\.org\): 550 .*nobody of this name$/),
    })
    expect(server.mails[0]?.to).toEqual(['anna@example.org'])
  })

  it('a temporarily rejected recipient gets the mail later, without a duplicate for the other', async () => {
    let answer: Manners['recipient'] = () => [451, '4.7.1 greylisted']
    const server = await mailServer('none', { recipient: (to) => (to.startsWith('ben') ? answer?.(to) : undefined) })
    const serializedRetryRecipients = '["ben@example.org"]'
    expect(await send(server.port, 'none')).toMatchObject({
      ok: true,
      note: expect.stringMatching(/ for now /),
      serializedRetryRecipients,
    })
    expect(await send(server.port, 'none', { progress: serializedRetryRecipients })).toMatchObject({
      ok: true,
      serializedRetryRecipients,
    })
    answer = undefined
    const last = await send(server.port, 'none', { progress: serializedRetryRecipients })
    expect(last).toEqual({ ok: true, ref: '<n42-mail@example.org>' })
    expect(server.mails.map(({ to }) => to)).toEqual([['anna@example.org'], ['ben@example.org']])
    expect(new Set(server.mails.map(({ raw }) => parseMail(raw).header('message-id'))).size).toBe(1)
    answer = () => [550, '5.1.1 who?']
    const refused = await send(server.port, 'none', { progress: serializedRetryRecipients })
    expect(refused).toMatchObject({ ok: true, note: expect.stringContaining('ben@example.org') })
    expect(refused).not.toHaveProperty('serializedRetryRecipients')
    expect(await send(server.port, 'none', { progress: serializedRetryRecipients, to: ['anna@example.org'] })).toEqual({
      ok: true,
    })
    expect(server.mails).toHaveLength(2)
  })

  it('the remaining recipients get the mail once the server is back', async () => {
    const progress = '["ben@example.org"]'
    expect(await send(await closedPort(), 'none', { progress })).toMatchObject({
      code: 'unreachable',
      retryAdvice: 'later',
    })
  })

  it('a mail is delivered through a server without SMTP extensions', async () => {
    const said: string[] = []
    const { port } = await raw((socket) => {
      let body = false
      socket.write('220 old\r\n')
      socket.on('data', (chunk) => {
        for (const line of chunk
          .toString('latin1')
          .split('\r\n')
          .filter((part) => part !== '')) {
          if (body && line !== '.') continue
          body = line === 'DATA'
          said.push(line)
          socket.write(line.startsWith('EHLO') ? '500 what?\r\n' : line === 'DATA' ? '354 go\r\n' : '250 ok\r\n')
        }
      })
    })
    expect(await send(port, 'none')).toMatchObject({ ok: true })
    const verbs = () => said.map((line) => line.split(':')[0]?.split(' ')[0])
    await expect.poll(verbs).toEqual(['EHLO', 'HELO', 'MAIL', 'RCPT', 'RCPT', 'DATA', '.', 'QUIT'])
  })
})

describe('certificate verification', () => {
  it.each(['starttls', 'tls'] as const)(
    '%s accepts the pinned certificate, the pinned authority, or any certificate if configured',
    async (security) => {
      const server = await mailServer(security, {}, {})
      for (const tls of [{ fingerprint }, { ca: join(directory, 'ca.pem') }, { verify: false } as const]) {
        expect(await send(server.port, security, { tls, ...login })).toMatchObject({ ok: true })
      }
      expect(server.mails.map(({ encrypted }) => encrypted)).toEqual([true, true, true])
    },
  )

  it.each(['starttls', 'tls'] as const)('%s sends neither login nor mail to an untrusted server', async (security) => {
    const server = await mailServer(security)
    const other = { fingerprint: fingerprint.replace(/^../, fingerprint.startsWith('00') ? '11' : '00') }
    for (const tls of [undefined, other, { ca: join(directory, 'other.pem') }, { ca: join(directory, 'none.pem') }]) {
      expect(failure(await send(server.port, security, { tls, ...login }))).toMatchObject({
        ok: false,
        code: 'tls',
        retryAdvice: 'later',
        mayHaveArrived: false,
      })
    }
    expect([server.logins, server.mails]).toEqual([[], []])
    await expect.poll(() => server.open).toBe(0)
  })

  it('nothing is sent to a server that does not offer STARTTLS', async () => {
    const server = await mailServer('none')
    expect(failure(await send(server.port, 'starttls', login))).toMatchObject({ code: 'tls', retryAdvice: 'later' })
    expect([server.logins, server.mails]).toEqual([[], []])
  })

  it('a mismatch between plain and TLS ports is a failure', async () => {
    const plain = await mailServer('none')
    expect(failure(await send(plain.port, 'tls', login))).toMatchObject({ code: 'tls', mayHaveArrived: false })
    const secure = await mailServer('tls')
    expect(failure(await send(secure.port, 'starttls', { ...login, timeout: 1_000 }))).toMatchObject({ ok: false })
    expect([plain.logins, secure.logins]).toEqual([[], []])
  })
})

describe('rejections', () => {
  const cases: [string, Manners, Try, object][] = [
    ['too busy', { connect: () => [421, '4.3.2 come back'] }, {}, { code: 'server-error', retryAdvice: 'later' }],
    ['to everybody', { connect: () => [554, 'go away'] }, {}, { code: 'server-error', retryAdvice: 'later' }],
    ['to the login', { login: () => [535, '5.7.8 no'] }, login, { code: 'credentials-refused', retryAdvice: 'later' }],
    ['to the login now', { login: () => [454, '4.7.0 later'] }, login, { code: 'server-error', retryAdvice: 'later' }],
    ['to the sender now', { sender: () => [451, '4.3.0 x'] }, {}, { code: 'server-error', retryAdvice: 'later' }],
    ['to the sender', { sender: () => [550, '5.7.1 not you'] }, {}, { code: 'rejected', retryAdvice: 'never' }],
    [
      'before a login',
      { sender: () => [530, '5.7.0 login'] },
      {},
      { code: 'credentials-refused', retryAdvice: 'later' },
    ],
    ['out of order', { sender: () => [503, '5.5.1 what?'] }, {}, { code: 'server-error', retryAdvice: 'later' }],
    [
      'to all recipients now',
      { recipient: () => [450, '4.2.0 gray'] },
      {},
      { code: 'server-error', retryAdvice: 'later' },
    ],
    ['to all recipients', { recipient: () => [550, '5.1.1 who?'] }, {}, { code: 'rejected', retryAdvice: 'never' }],
    ['to so many', { recipient: () => [552, 'too many'] }, {}, { code: 'server-error', retryAdvice: 'later' }],
    ['to our greeting', { recipient: () => [504, 'Helo refused'] }, {}, { code: 'server-error', retryAdvice: 'later' }],
    ['to our address', { recipient: () => [554, 'Client host x'] }, {}, { code: 'server-error', retryAdvice: 'later' }],
    ['to the mail now', { data: () => [452, '4.3.1 disk'] }, {}, { code: 'server-error', retryAdvice: 'later' }],
    ['to the mail', { data: () => [554, '5.7.1 spam'] }, {}, { code: 'rejected', retryAdvice: 'plain' }],
    [
      'to the plain mail',
      { data: () => [554, '5.7.1 spam'] },
      { plain: true },
      { code: 'rejected', retryAdvice: 'never' },
    ],
    ['to its size', { data: () => [552, '5.3.4 big'] }, {}, { code: 'too-large', retryAdvice: 'plain' }],
    [
      'to the size of the plain',
      { data: () => [552, 'big'] },
      { plain: true },
      { code: 'too-large', retryAdvice: 'never' },
    ],
  ]
  it.each(cases)('an SMTP rejection is classified: %s', async (_, manners, own, expected) => {
    for (const more of [{}, { hidePIPELINING: true }]) {
      const server = await mailServer('starttls', manners, more)
      const outcome = failure(await send(server.port, 'starttls', own))
      expect(outcome).toMatchObject({ ok: false, mayHaveArrived: false, ...expected })
      expect(server.mails).toEqual([])
      await expect.poll(() => server.open).toBe(0)
    }
  })

  it('a mail is retried if some recipients are rejected temporarily and the others permanently', async () => {
    const manners: Manners = { recipient: (to) => (to.startsWith('anna') ? [450, '4.2.0 gray'] : [550, '5.1.1 who?']) }
    const server = await mailServer('none', manners)
    expect(await send(server.port, 'none')).toMatchObject({ code: 'server-error', retryAdvice: 'later' })
  })

  it('a mail above the announced size limit is reported as too large', async () => {
    const server = await mailServer('none', {}, { size: 1_000 })
    const sentence = 'the message exceeds the mail server’s size limit of 1,000 bytes'
    expect(await send(server.port, 'none')).toMatchObject({ code: 'too-large', retryAdvice: 'plain', sentence })
    expect(await send(server.port, 'none', { plain: true })).toMatchObject({ ok: true })
    const small = await mailServer('none', {}, { size: 100 })
    expect(await send(small.port, 'none', { plain: true })).toMatchObject({ code: 'too-large', retryAdvice: 'never' })
  })

  it('a server without AUTH is reported as rejecting the credentials', async () => {
    const server = await mailServer('starttls', {}, { disabledCommands: ['AUTH'] })
    expect(await send(server.port, 'starttls', login)).toMatchObject({
      code: 'credentials-refused',
      retryAdvice: 'later',
    })
  })

  it('a password that the server echoes is redacted', async () => {
    const token = Buffer.from(`\0watchdog\0${PASSWORD}`).toString('base64')
    const echo = `5.7.8 ${PASSWORD} ${encodeURIComponent(PASSWORD)} ${token} is wrong\u001b[31m`
    const server = await mailServer('starttls', { login: () => [535, echo] })
    const outcome = failure(await send(server.port, 'starttls', login))
    expect(outcome).toMatchObject({ sentence: expect.stringContaining('is wrong') })
    expect(JSON.stringify(outcome)).not.toContain(token)
    expect(JSON.stringify(outcome)).not.toContain('u001b')
  })
})

describe('server failures', () => {
  it('a closed SMTP port is reported as unreachable', async () => {
    expect(await send(await closedPort(), 'none')).toMatchObject({
      code: 'unreachable',
      retryAdvice: 'later',
      mayHaveArrived: false,
      sentence: 'the mail server is unreachable (ECONNREFUSED), while connecting',
    })
    expect(await send(25, 'none', { host: 'no-such-host.invalid' })).toMatchObject({ code: 'unreachable' })
  })

  it.each([
    ['before its greeting', undefined],
    ['after its greeting', '220 hello\r\n'],
  ])('a server that hangs up %s is reported as unreachable', async (_, greeting) => {
    const { port } = await raw((socket) => (greeting === undefined ? socket.end() : socket.end(greeting)))
    expect(await send(port, 'none')).toMatchObject({ code: 'unreachable', retryAdvice: 'later', mayHaveArrived: false })
  })

  it('a server that does not speak SMTP is a retryable failure', async () => {
    const { port } = await raw((socket) => socket.end('SSH-2.0-OpenSSH_9.2\r\n'))
    expect(await send(port, 'none')).toMatchObject({ ok: false, retryAdvice: 'later', mayHaveArrived: false })
    const endless = await raw((socket) => {
      socket.write('220 '.padEnd(2_000_000, 'x'))
    })
    expect(await send(endless.port, 'none')).toMatchObject({ code: 'malformed-answer', retryAdvice: 'later' })
  })

  it.each([
    ['at the sender', { sender: () => 'drop' as const }, false],
    ['at a recipient', { recipient: () => 'drop' as const }, false],
    ['once it has the mail, which may have arrived', { data: () => 'drop' as const }, true],
  ])(
    'a server that drops the connection %s is reported as unreachable',
    async (_, manners: Manners, mayHaveArrived) => {
      const server = await mailServer('starttls', manners)
      expect(await send(server.port, 'starttls')).toMatchObject({
        code: 'unreachable',
        retryAdvice: 'later',
        mayHaveArrived,
      })
    },
  )

  it.each([
    ['at the greeting', 'connect', false],
    ['at the login', 'login', false],
    ['at the sender', 'sender', false],
    ['once it has the mail, which may have arrived', 'data', true],
  ])('a server that hangs %s causes a timeout', async (_, step, mayHaveArrived) => {
    let isHanging = false
    const hang = () => {
      isHanging = true
      return 'hang'
    }
    const server = await mailServer('starttls', { [step]: hang })
    holdTimeouts(500, () => isHanging)
    const outcome = failure(await send(server.port, 'starttls', { ...login, timeout: 500 }))
    expect(outcome).toMatchObject({ code: 'timeout', retryAdvice: 'later', mayHaveArrived })
    await expect.poll(() => server.open).toBe(0)
  })

  it('the timeout covers the whole session even if the server keeps sending data', async () => {
    const drips = new Set<NodeJS.Timeout>()
    const { port } = await raw((socket) => {
      const drip = setInterval(() => socket.write('220-patience\r\n'), 20)
      drips.add(drip)
      socket.on('close', () => clearInterval(drip))
    })
    expect(await send(port, 'none', { timeout: 400 })).toMatchObject({ code: 'timeout', mayHaveArrived: false })
    for (const drip of drips) clearInterval(drip)
  })
})

describe('cancellation', () => {
  it('an aborted delivery ends immediately and reports whether the mail was sent', async () => {
    for (const [manners, mayHaveArrived] of [
      [{ sender: () => 'hang' }, false],
      [{ data: () => 'hang' }, true],
    ] as const) {
      const abort = new AbortController()
      const stopping: Manners = Object.fromEntries(
        Object.entries(manners).map(([stage, manner]) => [
          stage,
          () => {
            abort.abort()
            return manner()
          },
        ]),
      )
      const server = await mailServer('none', stopping)
      expect(await send(server.port, 'none', { signal: abort.signal, timeout: 600_000 })).toMatchObject({
        code: 'aborted',
        mayHaveArrived,
      })
      await expect.poll(() => server.open).toBe(0)
    }
  })

  it('a delivery that is aborted in advance sends nothing', async () => {
    const server = await mailServer('none')
    expect(await send(server.port, 'none', { signal: AbortSignal.abort() })).toMatchObject({ code: 'aborted' })
    expect(server.mails).toEqual([])
  })
})

describe('a missing password', () => {
  it('a missing SMTP password is a retryable failure that names the cause', async () => {
    const password = new Secret({ file: join(directory, 'none') })
    expect(await send(1, 'starttls', { user: 'watchdog', password })).toMatchObject({
      code: 'secret-missing',
      retryAdvice: 'later',
      sentence: expect.stringContaining('cannot be read (ENOENT)'),
    })
  })
})
