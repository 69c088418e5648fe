/**
 * The schema of one structure in alertmanager.yml. The schemas are taken from Alertmanager 0.25 to 0.34
 * (config/config.go, config/notifiers.go, each notifier's config.go, timeinterval/) and from the releases of
 * prometheus/common that those versions use (config/http_config.go).
 */
export type SectionSchema = {
  /** Space-separated keys, grouped by the type of their values. `key@0.28` means that the key was added in 0.28. */
  readonly keys: Readonly<Record<string, string>>
  /**
   * Groups of alternative keys. At least one key of each group must be set. The prefix `global.` refers to a key in the
   * global section.
   */
  readonly needs?: readonly string[]
  /** Groups of mutually exclusive keys. */
  readonly onlyOne?: readonly string[]
}

const COMMON_NOTIFIER_KEYS = { flag: 'send_resolved', http: 'http_config' } as const

/**
 * The schemas, keyed by structure name. Each value type in a schema is either the name of another structure or a scalar
 * type from values.ts. `[x]` is a list of `x`, and `{x}` is a map from arbitrary keys to `x`.
 */
export const SECTION_SCHEMAS: Readonly<Record<string, SectionSchema>> = {
  file: {
    keys: {
      global: 'global',
      route: 'route',
      '[inhibitRule]': 'inhibit_rules',
      '[receiver]': 'receivers',
      '[files]': 'templates',
      '[timeInterval]': 'mute_time_intervals time_intervals',
      any: 'tracing@0.30 event_recorder@0.33',
    },
  },
  global: {
    keys: {
      duration: 'resolve_timeout',
      http: 'http_config',
      tls: 'smtp_tls_config@0.28',
      hostPort: 'smtp_smarthost',
      flag: 'smtp_require_tls smtp_force_implicit_tls@0.31',
      url: 'pagerduty_url opsgenie_api_url wechat_api_url victorops_api_url telegram_api_url webex_api_url jira_api_url@0.28 rocketchat_api_url@0.28 slack_app_url@0.30',
      secretUrl: 'slack_api_url mattermost_webhook_url@0.32',
      text: 'smtp_from smtp_hello smtp_auth_username smtp_auth_password smtp_auth_password_file smtp_auth_secret smtp_auth_identity slack_api_url_file opsgenie_api_key opsgenie_api_key_file wechat_api_secret wechat_api_corp_id victorops_api_key victorops_api_key_file rocketchat_token@0.28 rocketchat_token_file@0.28 rocketchat_token_id@0.28 rocketchat_token_id_file@0.28 slack_app_token@0.30 slack_app_token_file@0.30 smtp_auth_secret_file@0.31 wechat_api_secret_file@0.31 telegram_bot_token@0.31 telegram_bot_token_file@0.31 mattermost_webhook_url_file@0.32',
    },
    onlyOne: [
      'slack_api_url slack_api_url_file',
      'opsgenie_api_key opsgenie_api_key_file',
      'victorops_api_key victorops_api_key_file',
      'smtp_auth_password smtp_auth_password_file',
      'smtp_auth_secret smtp_auth_secret_file',
      'slack_app_token slack_app_token_file',
      'telegram_bot_token telegram_bot_token_file',
      'rocketchat_token rocketchat_token_file',
      'rocketchat_token_id rocketchat_token_id_file',
      'wechat_api_secret wechat_api_secret_file',
      'mattermost_webhook_url mattermost_webhook_url_file',
    ],
  },
  route: {
    keys: {
      text: 'receiver',
      '[text]': 'group_by mute_time_intervals active_time_intervals',
      '{text}': 'match labels@0.34',
      regexps: 'match_re',
      matchers: 'matchers',
      flag: 'continue',
      '[route]': 'routes',
      duration: 'group_wait group_interval repeat_interval',
    },
  },
  inhibitRule: {
    keys: {
      text: 'name@0.30',
      '{text}': 'source_match target_match',
      regexps: 'source_match_re target_match_re',
      matchers: 'source_matchers target_matchers',
      '[label]': 'equal',
    },
  },
  timeInterval: { keys: { text: 'name', '[times]': 'time_intervals' }, needs: ['name'] },
  times: {
    keys: {
      '[timeRange]': 'times',
      '[weekdays]': 'weekdays',
      '[daysOfMonth]': 'days_of_month',
      '[months]': 'months',
      '[years]': 'years',
      location: 'location',
    },
  },
  timeRange: { keys: { text: 'start_time end_time' }, needs: ['start_time', 'end_time'] },
  receiver: {
    keys: {
      text: 'name',
      '{text}': 'labels@0.33',
      '[discord]': 'discord_configs',
      '[email]': 'email_configs',
      '[pagerduty]': 'pagerduty_configs',
      '[slack]': 'slack_configs',
      '[webhook]': 'webhook_configs',
      '[opsgenie]': 'opsgenie_configs',
      '[wechat]': 'wechat_configs',
      '[pushover]': 'pushover_configs',
      '[victorops]': 'victorops_configs',
      '[sns]': 'sns_configs',
      '[telegram]': 'telegram_configs',
      '[webex]': 'webex_configs',
      '[msteams]': 'msteams_configs@0.26',
      '[msteamsv2]': 'msteamsv2_configs@0.28',
      '[jira]': 'jira_configs@0.28',
      '[rocketchat]': 'rocketchat_configs@0.28',
      '[incidentio]': 'incidentio_configs@0.29',
      '[mattermost]': 'mattermost_configs@0.30',
    },
  },
  webhook: {
    keys: {
      ...COMMON_NOTIFIER_KEYS,
      templateUrl: 'url',
      text: 'url_file@0.26',
      whole: 'max_alerts',
      goDuration: 'timeout@0.28',
      any: 'payload@0.32',
    },
    needs: ['url url_file'],
    onlyOne: ['url url_file'],
  },
  email: {
    keys: {
      flag: 'send_resolved require_tls force_implicit_tls@0.31',
      text: 'to from hello auth_username auth_password auth_password_file auth_secret auth_identity html text auth_secret_file@0.31',
      hostPort: 'smarthost',
      '{text}': 'headers',
      tls: 'tls_config',
      threading: 'threading@0.30',
    },
    needs: ['to', 'smarthost global.smtp_smarthost', 'from global.smtp_from'],
  },
  threading: { keys: { flag: 'enabled', text: 'thread_by_date' } },
  slack: {
    keys: {
      http: 'http_config',
      secretUrl: 'api_url',
      url: 'app_url@0.30',
      text: 'api_url_file channel username color title title_link pretext text footer fallback callback_id icon_emoji icon_url image_url thumb_url app_token@0.30 app_token_file@0.30 message_text@0.31',
      flag: 'send_resolved short_fields link_names update_message@0.32',
      '[slackField]': 'fields',
      '[slackAction]': 'actions',
      '[text]': 'mrkdwn_in',
      goDuration: 'timeout@0.30',
    },
    needs: [
      'api_url api_url_file app_token app_token_file global.slack_api_url global.slack_api_url_file global.slack_app_token global.slack_app_token_file',
    ],
    onlyOne: ['api_url api_url_file app_token app_token_file'],
  },
  slackField: { keys: { text: 'title value', flag: 'short' }, needs: ['title', 'value'] },
  slackAction: {
    keys: { text: 'type text url style name value', slackConfirm: 'confirm' },
    needs: ['type', 'text', 'url name'],
  },
  slackConfirm: { keys: { text: 'text title ok_text dismiss_text' }, needs: ['text'] },
  discord: {
    keys: {
      ...COMMON_NOTIFIER_KEYS,
      secretUrl: 'webhook_url',
      text: 'title message webhook_url_file@0.27 content@0.28 username@0.28 avatar_url@0.28',
    },
    needs: ['webhook_url webhook_url_file'],
    onlyOne: ['webhook_url webhook_url_file'],
  },
  pagerduty: {
    keys: {
      ...COMMON_NOTIFIER_KEYS,
      url: 'url',
      text: 'service_key service_key_file routing_key routing_key_file client client_url description source severity class component group',
      details: 'details',
      '[pagerdutyImage]': 'images',
      '[pagerdutyLink]': 'links',
      goDuration: 'timeout@0.30',
    },
    needs: ['service_key service_key_file routing_key routing_key_file'],
    onlyOne: ['routing_key routing_key_file', 'service_key service_key_file'],
  },
  pagerdutyImage: { keys: { text: 'src alt href' } },
  pagerdutyLink: { keys: { text: 'href text' } },
  opsgenie: {
    keys: {
      ...COMMON_NOTIFIER_KEYS,
      flag: 'send_resolved update_alerts',
      url: 'api_url',
      text: 'api_key api_key_file message description source entity actions tags note priority',
      '{text}': 'details',
      '[responder]': 'responders',
    },
    needs: ['api_key api_key_file global.opsgenie_api_key global.opsgenie_api_key_file'],
    onlyOne: ['api_key api_key_file'],
  },
  responder: { keys: { text: 'id name username type' }, needs: ['id name username'] },
  wechat: {
    keys: {
      ...COMMON_NOTIFIER_KEYS,
      url: 'api_url',
      text: 'api_secret corp_id message to_user to_party to_tag agent_id message_type api_secret_file@0.31',
    },
    needs: [
      'api_secret api_secret_file global.wechat_api_secret global.wechat_api_secret_file',
      'corp_id global.wechat_api_corp_id',
    ],
    onlyOne: ['api_secret api_secret_file'],
  },
  pushover: {
    keys: {
      ...COMMON_NOTIFIER_KEYS,
      flag: 'send_resolved html monospace@0.29',
      text: 'user_key token title message url url_title sound priority user_key_file@0.26 token_file@0.26 device@0.26',
      timeSpan: 'retry expire ttl@0.27',
    },
    needs: ['user_key user_key_file', 'token token_file'],
    onlyOne: ['user_key user_key_file', 'token token_file'],
  },
  victorops: {
    keys: {
      ...COMMON_NOTIFIER_KEYS,
      url: 'api_url',
      text: 'api_key api_key_file routing_key message_type state_message entity_display_name monitoring_tool',
      '{text}': 'custom_fields',
    },
    needs: ['routing_key', 'api_key api_key_file global.victorops_api_key global.victorops_api_key_file'],
    onlyOne: ['api_key api_key_file'],
  },
  sns: {
    keys: {
      ...COMMON_NOTIFIER_KEYS,
      flag: 'send_resolved use_aws_http_client@0.33',
      text: 'api_url topic_arn phone_number target_arn subject message',
      '{text}': 'attributes',
      sigv4: 'sigv4',
    },
  },
  sigv4: {
    keys: {
      text: 'region access_key secret_key profile role_arn external_id@0.30',
      flag: 'use_fips_sts_endpoint@0.28',
    },
  },
  telegram: {
    keys: {
      ...COMMON_NOTIFIER_KEYS,
      flag: 'send_resolved disable_notifications',
      url: 'api_url',
      text: 'bot_token message parse_mode bot_token_file@0.26 chat_id_file@0.31',
      integer: 'chat_id message_thread_id@0.28',
    },
    needs: [
      'bot_token bot_token_file global.telegram_bot_token global.telegram_bot_token_file',
      'chat_id chat_id_file',
    ],
    onlyOne: ['bot_token bot_token_file', 'chat_id chat_id_file'],
  },
  webex: { keys: { ...COMMON_NOTIFIER_KEYS, url: 'api_url', text: 'message room_id' }, needs: ['room_id'] },
  msteams: {
    keys: { ...COMMON_NOTIFIER_KEYS, secretUrl: 'webhook_url', text: 'title text webhook_url_file@0.27 summary@0.27' },
    needs: ['webhook_url webhook_url_file'],
    onlyOne: ['webhook_url webhook_url_file'],
  },
  msteamsv2: {
    keys: { ...COMMON_NOTIFIER_KEYS, secretUrl: 'webhook_url', text: 'webhook_url_file title text' },
    needs: ['webhook_url webhook_url_file'],
    onlyOne: ['webhook_url webhook_url_file'],
  },
  jira: {
    keys: {
      ...COMMON_NOTIFIER_KEYS,
      url: 'api_url',
      text: 'project priority issue_type reopen_transition resolve_transition wont_fix_resolution api_type@0.29',
      '[text]': 'labels',
      duration: 'reopen_duration',
      any: 'summary description fields',
    },
    needs: ['project', 'issue_type', 'api_url global.jira_api_url'],
  },
  rocketchat: {
    keys: {
      ...COMMON_NOTIFIER_KEYS,
      flag: 'send_resolved short_fields link_names',
      url: 'api_url',
      text: 'token_id token_id_file token token_file channel color title title_link text emoji icon_url image_url thumb_url',
      any: 'fields actions',
    },
    needs: [
      'token_id token_id_file global.rocketchat_token_id global.rocketchat_token_id_file',
      'token token_file global.rocketchat_token global.rocketchat_token_file',
    ],
    onlyOne: ['token token_file', 'token_id token_id_file'],
  },
  incidentio: {
    keys: {
      ...COMMON_NOTIFIER_KEYS,
      url: 'url',
      text: 'url_file alert_source_token alert_source_token_file',
      whole: 'max_alerts',
      goDuration: 'timeout',
    },
    needs: ['url url_file'],
    onlyOne: ['url url_file', 'alert_source_token alert_source_token_file'],
  },
  mattermost: {
    keys: {
      ...COMMON_NOTIFIER_KEYS,
      secretUrl: 'webhook_url',
      text: 'webhook_url_file channel username text icon_url icon_emoji type fallback@0.32 color@0.32 pretext@0.32 author_name@0.32 author_link@0.32 author_icon@0.32 title@0.32 title_link@0.32 thumb_url@0.32 footer@0.32 footer_icon@0.32 image_url@0.32',
      any: 'attachments props priority fields@0.32',
    },
    needs: ['webhook_url webhook_url_file global.mattermost_webhook_url global.mattermost_webhook_url_file'],
    onlyOne: ['webhook_url webhook_url_file'],
  },
  http: {
    keys: {
      basicAuth: 'basic_auth',
      authorization: 'authorization',
      oauth2: 'oauth2',
      text: 'bearer_token bearer_token_file no_proxy@0.26',
      anyUrl: 'proxy_url',
      tls: 'tls_config',
      flag: 'follow_redirects enable_http2 proxy_from_environment@0.26',
      any: 'proxy_connect_header@0.26',
      '{header}': 'http_headers@0.28',
    },
    onlyOne: ['basic_auth authorization oauth2 bearer_token bearer_token_file'],
  },
  header: { keys: { '[text]': 'values secrets files' } },
  basicAuth: {
    keys: { text: 'username password password_file username_file@0.27 username_ref@0.28 password_ref@0.28' },
    onlyOne: ['username username_file username_ref', 'password password_file password_ref'],
  },
  authorization: {
    keys: { text: 'type credentials credentials_file credentials_ref@0.28' },
    onlyOne: ['credentials credentials_file credentials_ref'],
  },
  oauth2: {
    keys: {
      text: 'client_id client_secret client_secret_file token_url no_proxy@0.26 client_secret_ref@0.28 client_certificate_key_id@0.30 client_certificate_key@0.30 client_certificate_key_file@0.30 client_certificate_key_ref@0.30 grant_type@0.30 signature_algorithm@0.30 iss@0.30 audience@0.30',
      '[text]': 'scopes',
      '{text}': 'endpoint_params',
      anyUrl: 'proxy_url',
      tls: 'tls_config',
      flag: 'proxy_from_environment@0.26',
      any: 'proxy_connect_header@0.26 claims@0.30',
    },
    needs: ['client_id', 'token_url'],
    onlyOne: ['client_secret client_secret_file client_secret_ref'],
  },
  tls: {
    keys: {
      text: 'ca_file cert_file key_file server_name ca@0.26 cert@0.26 key@0.26 ca_ref@0.28 cert_ref@0.28 key_ref@0.28',
      flag: 'insecure_skip_verify',
      tlsVersion: 'min_version max_version',
    },
    onlyOne: ['ca ca_file ca_ref', 'cert cert_file cert_ref', 'key key_file key_ref'],
  },
}
