import { parsePrometheusDuration } from '../duration.ts'
import type { YamlEntry } from '../entry.ts'
import { findTemplateError, isTemplated } from '../go/template.ts'
import { parseTimeOfDay } from './calendar.ts'
import { entryDisplayName, type FindingCollector, hasValue } from './finding-collector.ts'
import { validateLabelName } from './values.ts'

type CrossFieldRule = (entry: YamlEntry, collector: FindingCollector) => void

const LABEL_NAME_PATTERN = /^[a-zA-Z_][a-zA-Z0-9_]*$/
const VICTOROPS_RESERVED_FIELDS =
  'routing_key message_type state_message entity_display_name monitoring_tool entity_id entity_state'.split(' ')
/** Matches the HTTP headers that a configuration may not set (config/headers.go in prometheus/common 0.70). */
const RESERVED_HEADERS =
  /^(?:authorization|host|content-(?:encoding|length|type)|user-agent|connection|keep-alive|proxy-auth(?:enticate|orization)|www-authenticate|accept-encoding|x-prometheus-(?:remote-(?:write|read)-version|scrape-timeout-seconds)|x-amz-(?:date|security-token|content-sha256))$/i

/** Validation rules that involve several keys of a structure. These rules cannot be expressed in schemas.ts. */
export const CROSS_FIELD_RULES: Readonly<Record<string, CrossFieldRule>> = {
  file(entry, collector) {
    if (entry.get('route').value !== undefined && entry.get('route').value !== null) return
    const remedy = 'Add `route:` with a default receiver for the alerts that no other route matches.'
    collector.addError(entry.get('route'), 'malformed', 'The top-level `route` is missing.', remedy)
  },
  route(entry, collector) {
    checkLabelNames(entry.get('match'), collector)
    checkLabelNames(entry.get('match_re'), collector)
    checkGroupBy(entry.get('group_by'), collector)
    for (const key of ['group_interval', 'repeat_interval']) {
      const interval = entry.get(key)
      if (parsePrometheusDuration(interval.text() ?? '') !== 0) continue
      collector.addError(interval, 'duration-invalid', `\`${key}\` is 0.`, 'Use a duration greater than 0, such as 5m.')
    }
  },
  inhibitRule(entry, collector) {
    for (const key of ['source_match', 'target_match', 'source_match_re', 'target_match_re']) {
      checkLabelNames(entry.get(key), collector)
    }
  },
  timeRange(entry, collector) {
    const [start, end] = ['start_time', 'end_time'].map((key) => {
      const minute = parseTimeOfDay(entry.get(key).text() ?? '')
      if (minute === undefined && hasValue(entry, key)) {
        collector.addError(
          entry.get(key),
          'time-interval-invalid',
          `\`${key}\` is not a valid time of day.`,
          "Use the HH:MM format, such as '08:00'.",
        )
      }
      return minute
    })
    if (start === undefined || end === undefined || start < end) return
    const [from, to] = [entry.get('start_time').text(), entry.get('end_time').text()]
    const remedy =
      start === end
        ? 'Set a later end time.'
        : `Split the time range into two ranges: one from ${from} to 24:00, and one from 00:00 to ${to}.`
    const sentence = start === end ? 'The time range is empty.' : 'A time range cannot cross midnight.'
    collector.addError(entry, 'time-interval-invalid', sentence, remedy)
  },
  email(entry, collector) {
    const names = entry.get('headers').fields()
    const duplicate = names.find(([name], index) =>
      names.slice(0, index).some(([other]) => other.toLowerCase() === name.toLowerCase()),
    )
    if (duplicate === undefined) return
    collector.addError(
      duplicate[1],
      'keys-conflict',
      `The header ${duplicate[0]} is set twice.`,
      'Remove the duplicate header.',
      'key',
    )
  },
  responder(entry, collector) {
    const type = entry.get('type').text() ?? ''
    const isValid = isTemplated(type)
      ? findTemplateError(type) === undefined
      : /^(?:teams?|user|escalation|schedule)$/i.test(type)
    if (isValid) return
    collector.addError(
      entry,
      'malformed',
      'The responder’s `type` is not valid.',
      'Use team, user, escalation or schedule.',
    )
  },
  wechat: (entry, collector) => checkEnum(entry, 'message_type', ['text', 'markdown'], collector),
  telegram(entry, collector) {
    checkEnum(entry, 'parse_mode', ['Markdown', 'MarkdownV2', 'HTML'], collector)
    if (!/^[-+]?0+$/.test(entry.get('chat_id').text() ?? '')) return
    collector.addError(entry.get('chat_id'), 'malformed', '`chat_id` is 0.', 'Set this key to the Telegram chat ID.')
  },
  jira: (entry, collector) => checkEnum(entry, 'api_type', ['auto', 'cloud', 'datacenter'], collector),
  victorops(entry, collector) {
    for (const [name, value] of entry.get('custom_fields').fields()) {
      if (!VICTOROPS_RESERVED_FIELDS.includes(name)) continue
      collector.addError(value, 'keys-conflict', `\`${name}\` is a reserved field.`, 'Rename the field.', 'key')
    }
  },
  sns(entry, collector) {
    // Alertmanager accepts exactly one of these keys, or all three.
    const targetCount = ['target_arn', 'topic_arn', 'phone_number'].filter((key) => hasValue(entry, key)).length
    if (targetCount % 2 === 1) return
    const sentence = `${entryDisplayName(entry)} must have exactly one of \`topic_arn\`, \`target_arn\` and \`phone_number\`.`
    collector.addError(
      entry,
      targetCount === 0 ? 'key-missing' : 'keys-conflict',
      sentence,
      'Set exactly one of these keys.',
    )
  },
  sigv4(entry, collector) {
    if (hasValue(entry, 'access_key') === hasValue(entry, 'secret_key')) return
    collector.addError(
      entry,
      'key-missing',
      '`access_key` and `secret_key` must be set together.',
      'Set both or neither.',
    )
  },
  webex(entry, collector) {
    const http = entry.get('http_config')
    if (['authorization', 'bearer_token', 'bearer_token_file'].some((key) => hasValue(http, key))) return
    const remedy = 'Set `http_config.authorization.credentials` to the bot token.'
    collector.addError(entry, 'key-missing', `${entryDisplayName(entry)} has no \`authorization\`.`, remedy)
  },
  http(entry, collector) {
    checkProxySettings(entry, collector)
    for (const [name, value] of entry.get('http_headers').fields()) {
      if (!RESERVED_HEADERS.test(name)) continue
      collector.addError(
        value,
        'keys-conflict',
        `The header ${name} is set by Alertmanager itself.`,
        'Remove the header.',
        'key',
      )
    }
  },
  authorization(entry, collector) {
    if (entry.get('type').text()?.trim().toLowerCase() !== 'basic') return
    collector.addError(entry.get('type'), 'malformed', '`type` must not be Basic.', 'Use `basic_auth` instead.')
  },
  oauth2(entry, collector) {
    checkProxySettings(entry, collector)
    const secrets = ['client_secret', 'client_secret_file', 'client_secret_ref']
    if (!secrets.some((key) => hasValue(entry, key))) collector.requireVersion(entry, '0.28')
  },
  tls(entry, collector) {
    const [certificate, key] = ['cert', 'key'].map((name) =>
      [name, `${name}_file`, `${name}_ref`].some((variant) => hasValue(entry, variant)),
    )
    if (certificate === key) return
    const sentence = `${entryDisplayName(entry)} has a ${certificate ? 'certificate without its key' : 'key without its certificate'}.`
    collector.warnRejectedSinceVersion(entry, '0.26', sentence, 'Set both `cert_file` and `key_file`, or neither.')
  },
}

/** Mirrors `ProxyConfig.Validate` in prometheus/common. These keys were added in Alertmanager 0.26. */
function checkProxySettings(entry: YamlEntry, collector: FindingCollector): void {
  const fromEnvironment = entry.get('proxy_from_environment')
  const conflictingKeys = ['proxy_url', 'no_proxy'].filter((key) => hasValue(entry, key))
  if (fromEnvironment.asBoolean() === true && conflictingKeys.length > 0) {
    const sentence = `\`proxy_from_environment\` and \`${conflictingKeys[0]}\` are mutually exclusive.`
    return collector.addError(fromEnvironment, 'keys-conflict', sentence, 'Remove one of the two keys.', 'key')
  }
  const orphanedKey = ['no_proxy', 'proxy_connect_header'].find((key) => hasValue(entry, key))
  if (orphanedKey === undefined || fromEnvironment.asBoolean() === true || hasValue(entry, 'proxy_url')) return
  collector.addError(
    entry.get(orphanedKey),
    'key-missing',
    `\`${orphanedKey}\` is set without \`proxy_url\`.`,
    'Set `proxy_url`.',
    'key',
  )
}

function checkLabelNames(map: YamlEntry, collector: FindingCollector): void {
  for (const [name, value] of map.fields()) {
    if (LABEL_NAME_PATTERN.test(name)) continue
    const remedy = 'Use only letters, digits and underscores. Since 0.27, `matchers` also accepts other characters.'
    collector.addError(
      value,
      'matcher-invalid',
      `${name === '' ? 'An empty string' : name} is not a valid label name.`,
      remedy,
      'key',
    )
  }
}

function checkGroupBy(list: YamlEntry, collector: FindingCollector): void {
  const names = list.items().map((entry) => [entry.text() ?? '', entry] as const)
  for (const [index, [name, entry]] of names.entries()) {
    if (name === '...') {
      if (names.every(([other]) => other === '...')) continue
      collector.addError(
        entry,
        'keys-conflict',
        '`...` means all labels and cannot be combined with other names.',
        'Remove either `...` or the other names.',
      )
      return
    }
    const problem = validateLabelName(name)
    if (problem?.minVersion !== undefined) collector.requireVersion(entry, problem.minVersion)
    else if (problem !== undefined)
      collector.addError(entry, 'malformed', `\`group_by\` ${problem.message}.`, problem.remedy)
    if (names.slice(0, index).some(([other]) => other === name)) {
      collector.addError(entry, 'keys-conflict', `\`group_by\` lists ${name} twice.`, 'Remove the duplicate label.')
    }
  }
}

function checkEnum(entry: YamlEntry, key: string, allowedValues: readonly string[], collector: FindingCollector): void {
  const text = entry.get(key).text() ?? ''
  if (text === '' || allowedValues.includes(text)) return
  collector.addError(
    entry.get(key),
    'malformed',
    `\`${key}\` has an unknown value.`,
    `Use ${allowedValues.join(' or ')}.`,
  )
}
