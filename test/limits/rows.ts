type Row = {
  /** The constants that define the limit, as `FILE CONSTANT` or `FILE CONSTANT.FIELD`. */
  readonly constants?: readonly string[]
  /** The tests that exceed the limit and check the documented behaviour, as `FILE > TITLE` with the exact title. */
  readonly tests: readonly string[]
}

/** Every row of docs/limits.md, by its first cell. */
export const ROWS: Readonly<Record<string, Row>> = {
  'size of the configuration file': {
    constants: ['src/config/yaml/document.ts MAX_FILE_BYTES'],
    tests: [
      'src/config/yaml/document.test.ts > readDocument names the limit that a file exceeds, and the position',
      'test/e2e/too-much.test.ts > huge invalid files are rejected on SIGHUP while probe rounds continue',
    ],
  },
  'keys and values in the file': {
    constants: ['src/config/yaml/plain-data.ts MAX_VALUES'],
    tests: [
      'src/config/yaml/document.test.ts > readDocument limits the expansion of nested aliases and repeated merges',
    ],
  },
  'nesting of lists and maps': {
    constants: ['src/config/yaml/plain-data.ts MAX_DEPTH'],
    tests: [
      'src/config/yaml/document.test.ts > readDocument names the limit that a file exceeds, and the position',
      'test/e2e/too-much.test.ts > huge invalid files are rejected on SIGHUP while probe rounds continue',
    ],
  },
  'YAML syntax errors shown': {
    constants: ['src/config/yaml/document.ts MAX_PROBLEMS'],
    tests: [
      'src/config/yaml/document.test.ts > readDocument reports the first few of many syntax errors, and counts the rest',
    ],
  },
  'time and memory for a reload (`SIGHUP`, `reload`)': {
    constants: ['src/app/configuration/read-in-child.ts READ_TIMEOUT_MS'],
    tests: [
      'test/limits/files.test.ts > a reload that is still reading after 5 min is refused',
      'test/limits/files.test.ts > a reload reads with a heap of 1 GiB, and is refused if that process dies',
      'test/e2e/too-much.test.ts > huge invalid files are rejected on SIGHUP while probe rounds continue',
    ],
  },
  'configuration problems shown': {
    constants: ['src/app/configuration/read-in-child.ts MAX_PROBLEMS', 'src/config/problem.ts MAX_PROBLEMS_SHOWN'],
    tests: [
      'test/limits/files.test.ts > an event lists 8 of 60 problems and a check lists 50, and both count the rest',
    ],
  },
  'wait for a configuration from a pipe': {
    constants: ['src/app/configuration/read-file.ts PIPE_READ_TIMEOUT_MS'],
    tests: ['test/limits/files.test.ts > a pipe that stays empty is refused after 30 s'],
  },
  'outlets left off by an earlier run that a start turns on at once': {
    constants: ['src/app/breadcrumb-recovery.ts MAX_STARTUP_BREADCRUMBS'],
    tests: [
      'src/app/breadcrumb-recovery.test.ts > thousands of breadcrumbs are processed in batches after startup, configured outlets first and then by age',
      'src/app/daemon.test.ts > hundreds of breadcrumbs are all processed while monitoring continues',
    ],
  },
  'wait during a stop for outlets that the watchdog turned off': {
    constants: ['src/app/run.ts GRACEFUL_STOP_TIMEOUT_MS'],
    tests: [
      'test/e2e/too-much.test.ts > a stop ends after 150 s although an outlet is still off, and the next start turns it on',
    ],
  },
  'wait during a stop for messages being sent': {
    constants: ['src/engine/alerting/delivery/worker-pool.ts STOP_TIMEOUT_MS'],
    tests: [
      'src/engine/alerting/delivery/stopping.test.ts > stopping waits only a few seconds for an unresponsive service and logs its name',
      'src/engine/alerting/delivery/stopping.test.ts > stopping abandons a message after the timeout, and the next process sends it',
      'test/e2e/too-much.test.ts > a stop gives up on a mail server that is not responding, and names it',
    ],
  },
  'a line of `why --journal`': {
    constants: ['src/cli/journal/raw-lines.ts MAX_LINE_LENGTH'],
    tests: [
      'test/limits/files.test.ts > a journal line of 8 MiB is cut to 1 MiB, and the next line is read',
      'test/limits/files.test.ts > `why` finds the cause at the end of a journal twice as large as its heap',
    ],
  },
  'open connections': {
    constants: ['src/http/connections.ts MAX_CONNECTIONS'],
    tests: [
      'src/http/connections.test.ts > the longest idle connection is closed first, and new or busy ones are kept',
      'src/http/connections.test.ts > a new connection is accepted even if all are busy, and hook deliveries are dropped last',
      'src/http/connections.test.ts > a thousand idle connections are logged, and block neither health checks, hooks nor the control socket',
      'test/e2e/too-much.test.ts > a watchdog with a small heap survives every kind of oversized input and keeps monitoring',
    ],
  },
  'time to receive a request': {
    constants: ['src/http/listen.ts REQUEST_TIMEOUT_MS', 'src/http/listen.ts HEADERS_TIMEOUT_MS'],
    tests: ['test/limits/http.test.ts > a request whose headers or body never end gets 408 and is closed'],
  },
  'idle time of a connection': {
    constants: ['src/http/listen.ts KEEP_ALIVE_MS'],
    tests: ['test/limits/http.test.ts > a connection that stays idle after its response is closed'],
  },
  'URL and headers of a request': {
    tests: ['src/http/connections.test.ts > a malformed request gets a response that explains the problem'],
  },
  'body of an API call that changes something': {
    constants: ['src/http/base-app.ts MAX_BODY_BYTES'],
    tests: ['src/http/control-socket.test.ts > the control socket rejects a body that is too large'],
  },
  'open event streams': {
    constants: ['src/http/event-stream.ts MAX_STREAMS'],
    tests: ['src/http/event-stream.test.ts > the number of open event streams is limited'],
  },
  'events, alerts or messages in one response': {
    constants: ['src/api/events.ts MAX_EVENTS', 'src/api/alerts.ts MAX_ALERTS', 'src/api/alerts.ts MAX_DELIVERIES'],
    tests: ['test/limits/http.test.ts > a request for 1,001 %s gets 400 with the limit'],
  },
  'concurrent history queries to Proxmox': {
    constants: ['src/http/views/history.ts MAX_CONCURRENT_QUERIES'],
    tests: [
      'test/limits/http.test.ts > the 17th concurrent history query gets 503, and succeeds once the others have finished',
    ],
  },
  'share of time spent on scrapes of a large site': {
    tests: [
      'src/http/metrics/render-cache.test.ts > a slow render is shared between requests, and a fast one is repeated for each',
      'test/limits/http.test.ts > a cached scrape is never served after 5 s, however long it took',
    ],
  },
  'body of a hook call': {
    constants: ['src/app/alerting/webhook-auth.ts DEFAULT_MAX_BODY_BYTES'],
    tests: [
      'src/http/hooks/too-large.test.ts > an oversized Alertmanager payload is accepted in part, and a notice names the sender and the setting to change',
      'src/http/hooks/too-large.test.ts > an oversized Proxmox notification loses the end of its log but keeps its severity',
      'test/e2e/too-much.test.ts > a watchdog with a small heap survives every kind of oversized input and keeps monitoring',
    ],
  },
  'nesting in the body of a hook call': {
    constants: ['src/http/hooks/parse-body.ts MAX_NESTING'],
    tests: ['test/limits/http.test.ts > a body nested 33 deep gets 400, and its text becomes an alert'],
  },
  'labels of an alert': {
    constants: [
      'src/http/hooks/conversion.ts LABEL_LIMITS.max',
      'src/http/hooks/conversion.ts LABEL_LIMITS.maxValueLength',
    ],
    tests: ['src/http/hooks/alertmanager.test.ts > long labels are truncated with a note, without merging two alerts'],
  },
  'annotations of an alert': {
    constants: [
      'src/http/hooks/conversion.ts ANNOTATION_LIMITS.max',
      'src/http/hooks/conversion.ts ANNOTATION_LIMITS.maxValueLength',
    ],
    tests: [
      'src/http/hooks/alertmanager.test.ts > long labels are truncated with a note, without merging two alerts',
      'test/limits/http.test.ts > only 32 of 40 annotations are kept, with a note',
    ],
  },
  'unknown fields of an alert': {
    constants: ['src/http/hooks/conversion.ts MAX_EXTRA_FIELDS_LENGTH'],
    tests: [
      'test/limits/http.test.ts > unknown fields that are too long are replaced by a note, and the alert is kept',
    ],
  },
  'body of an incoming heartbeat': {
    constants: ['src/http/hooks/heartbeat-hook.ts MAX_BODY_BYTES'],
    tests: ['src/http/hooks/too-large.test.ts > an oversized heartbeat still counts as a sign of life'],
  },
  'query from the other relay': {
    constants: ['src/http/hooks/relay-hook.ts MAX_BODY_BYTES', 'src/api/hooks.ts MAX_RELAY_KEYS'],
    tests: [
      'src/http/hooks/too-large.test.ts > an oversized relay query is rejected with its size',
      'src/http/hooks/serve-hooks.test.ts > the relay hook rejects the body %s',
      'src/engine/alerting/delivery/relay.test.ts > after its wait, the second relay delivers an event that the first %s',
    ],
  },
  'hook calls waiting for the disk': {
    constants: ['src/store/alerts/inbox.ts MAX_PENDING_ROWS'],
    tests: [
      'src/store/alerts/alert-store.test.ts > calls beyond the queue limit are refused at once, and the others are written',
      'src/http/hooks/serve-hooks.test.ts > an alert hook reports a failed write, and says when to retry',
    ],
  },
  'matchers of a silence': {
    constants: ['src/engine/alerting/operator-commands.ts MAX_MATCHERS'],
    tests: ['src/engine/alerting/intake/muting.test.ts > a silence with too many matchers is refused'],
  },
  'stored alerts': {
    constants: ['src/store/alerts/retention.ts DEFAULT_MAX_ALERTS'],
    tests: [
      'src/store/alerts/retention.test.ts > the oldest finished alerts above the count limit are removed in batches, regardless of the clock',
      'src/store/alerts/retention.test.ts > queued deliveries are never pruned, however many there are',
    ],
  },
  'dead letters in one replay': {
    constants: ['src/engine/alerting/operator-commands.ts MAX_DEAD_LETTERS_PER_REPLAY'],
    tests: [
      'test/limits/messages.test.ts > a replay takes 10,000 dead letters and says so, and the next takes the rest',
    ],
  },
  'wrong passwords without a wait': {
    constants: ['src/accounts/throttle.ts FAILURES_BEFORE_DELAY'],
    tests: [
      'src/accounts/throttle.test.ts > after five failures the login delay doubles up to a minute, applies to the right password too, and eventually resets',
    ],
  },
  'logins waiting for their check': {
    constants: ['src/accounts/throttle.ts MAX_QUEUED_LOGINS'],
    tests: [
      'src/accounts/throttle.test.ts > a thousand logins from different addresses are checked one at a time, with a short queue',
    ],
  },
  'length of a password and a user name': {
    constants: [
      'src/app/access/manage-accounts.ts MIN_PASSWORD_LENGTH',
      'src/app/access/manage-accounts.ts MAX_PASSWORD_LENGTH',
    ],
    tests: [
      'src/app/access/manage-accounts.test.ts > names and passwords are accepted up to their limits, and nothing is overwritten',
    ],
  },
  'age of a session': {
    constants: ['src/accounts/sessions.ts SESSION_LIFETIME_MS.password'],
    tests: ['src/accounts/sessions.test.ts > a session opened by %s expires after its lifetime'],
  },
  'sessions of a user': {
    constants: ['src/store/accounts.ts MAX_SESSIONS_PER_USER'],
    tests: ['src/accounts/sessions.test.ts > exceeding the session limit ends the oldest session of that user only'],
  },
  'new sessions while the disk cannot be written': {
    constants: ['src/accounts/sessions.ts MAX_UNSAVED_SESSIONS'],
    tests: [
      'src/accounts/sessions.test.ts > while the file cannot be written, a bounded number of sessions is kept in memory',
    ],
  },
  'concurrent calls to the identity provider': {
    constants: ['src/accounts/openid.ts MAX_CONCURRENT_OPENID_CALLS'],
    tests: [
      'test/peers/openid.test.ts > if the provider hangs, few calls are left pending and users are sent to the password login, which works',
    ],
  },
  'pages with a live stream': {
    constants: ['src/http/page/feed.ts MAX_PAGE_STREAMS'],
    tests: [
      'src/http/page/routes.test.ts > a page beyond the stream limit can still poll, and gets a stream when another page closes',
    ],
  },
  'time a page may leave its stream unread': {
    constants: ['src/http/page/feed.ts MAX_STALL_MS'],
    tests: ['src/http/page/feed.test.ts > no data is buffered for a stalled client, and it is eventually disconnected'],
  },
  'alerts on the overview': {
    constants: ['src/http/page/overview.ts MAX_PAGE_ALERTS'],
    tests: [
      'src/http/page/overview.test.ts > alerts beyond the limit are counted, and keep the headline from being green',
    ],
  },
  'availability, response times and watts of a host': {
    constants: ['src/engine/host-archive.ts ARCHIVE_RETENTION_MS'],
    tests: ['src/http/page/hosts.test.ts > a host keeps 30 days of history'],
  },
  'rounds in the graphs of a host': {
    constants: ['src/engine/host-histories.ts MAX_HISTORY_ROUNDS', 'src/engine/host-histories.ts MAX_HISTORY_SAMPLES'],
    tests: ['src/engine/host-histories.test.ts > %i hosts keep their last %i rounds'],
  },
  'time to forecast the power plan for the page': {
    constants: ['src/http/page/plan.ts MAX_FORECAST_MS'],
    tests: ['src/http/page/plan.test.ts > a forecast is cancelled when it takes too long, or when the watchdog stops'],
  },
  'a file that is searched for images': {
    constants: ['src/clients/images/files/find.ts MAX_FILE_BYTES'],
    tests: [
      'src/clients/images/files/find.test.ts > a file that is broken or too large is named, and the others are read',
    ],
  },
  'different images in one check': {
    constants: ['src/clients/images/check.ts MAX_IMAGES'],
    tests: ['src/clients/images/check.test.ts > images beyond the limit are reported as unchecked'],
  },
  'pages of tags of a repository': {
    constants: ['src/clients/images/registry.ts MAX_TAG_PAGES'],
    tests: ['src/clients/images/check.test.ts > an endless list of tags leaves the updates of an image unknown'],
  },
  'wait for a registry that limits requests': {
    constants: ['src/clients/images/registry.ts MAX_RETRY_WAIT_MS'],
    tests: [
      'src/clients/images/check.test.ts > a short rate limit is waited out, and a long one suspends requests into the next check',
    ],
  },
  'time for a check of images': {
    constants: ['src/app/images/run-check.ts IMAGE_CHECK_TIMEOUT_MS'],
    tests: ['src/app/images/image-service.test.ts > an image check that takes too long is aborted and reported'],
  },
  'alerts in one message': {
    constants: ['src/core/alerts/delivery/events.ts MAX_ALERTS_PER_MESSAGE'],
    tests: ['src/engine/alerting/alert-path.test.ts > all alerts of a large payload are sent, at most 50 per message'],
  },
  'alerts in the message about one problem': {
    constants: ['src/engine/alerting/problems/records.ts MAX_PROBLEM_MEMBERS'],
    tests: [
      'src/engine/alerting/problems/problems.test.ts > alerts beyond the limit of a problem are sent as ordinary messages',
    ],
  },
  'time a message waits for a channel': {
    tests: [
      'src/engine/alerting/delivery/channels.test.ts > a message that is undelivered for three days becomes a dead letter and can be replayed',
    ],
  },
  Telegram: {
    constants: ['src/drivers/channels/telegram/layout.ts MAX_TEXT_LENGTH'],
    tests: ['test/limits/messages.test.ts > a full message is split for Telegram'],
  },
  Discord: {
    constants: [
      'src/drivers/channels/discord/layout.ts MAX_EMBEDS',
      'src/drivers/channels/discord/layout.ts MAX_TOTAL_EMBED_LENGTH',
    ],
    tests: ['test/limits/messages.test.ts > a full message is split for Discord'],
  },
  Slack: {
    constants: [
      'src/drivers/channels/slack/layout.ts MAX_ALERTS_PER_POST',
      'src/drivers/channels/slack/layout.ts MAX_TOTAL_BLOCK_LENGTH',
    ],
    tests: ['test/limits/messages.test.ts > a full message is split for Slack'],
  },
  ntfy: {
    constants: ['src/drivers/channels/ntfy/notifier.ts LIMITS.maxText'],
    tests: ['test/limits/messages.test.ts > a full message is split for ntfy'],
  },
  Pushover: {
    constants: ['src/drivers/channels/pushover/notifier.ts TEXT_LIMITS.maxText'],
    tests: ['test/limits/messages.test.ts > a full message is split for Pushover'],
  },
  Gotify: {
    constants: ['src/drivers/channels/gotify/notifier.ts LIMITS.maxText'],
    tests: ['test/limits/messages.test.ts > a full message is split for Gotify'],
  },
  'e-mail': {
    tests: [
      'test/limits/messages.test.ts > a mail that is too large for the server arrives as 64 KiB of plain text',
      'src/engine/alerting/delivery/channels.test.ts > a message whose formatting is rejected is retried as plain text and then becomes a dead letter',
    ],
  },
  'webhook, Alertmanager': {
    tests: [
      'src/drivers/channels/webhook/notifier.test.ts > a webhook message is shortened if the receiver rejects its size',
      'test/limits/messages.test.ts > alerts that are too large for an Alertmanager all arrive with short texts',
      'src/engine/alerting/delivery/channels.test.ts > a message whose formatting is rejected is retried as plain text and then becomes a dead letter',
    ],
  },
  'text in the environment of a command': {
    constants: ['src/drivers/channels/command/notifier.ts TEXT_MAX_BYTES'],
    tests: [
      'test/limits/messages.test.ts > a command gets 32 KiB of text in its environment, and everything on standard input',
    ],
  },
  'reasons in an outgoing heartbeat': {
    constants: [
      'src/drivers/heartbeats/healthchecks.ts DEFAULT_BODY_LIMIT',
      'src/drivers/heartbeats/uptime-kuma.ts MAX_MESSAGE_BYTES',
      'src/drivers/heartbeats/dead-mans-snitch.ts MAX_MESSAGE_BYTES',
    ],
    tests: [
      'src/drivers/heartbeats/healthchecks.test.ts > the ping body is cut at a character boundary to 10 kB or to the limit that the server announces',
      'src/drivers/heartbeats/uptime-kuma.test.ts > the Uptime Kuma message is truncated to fit in a URL',
      'src/drivers/heartbeats/dead-mans-snitch.test.ts > a snitch check-in carries a non-zero exit status when the watchdog is unhealthy',
    ],
  },
  'age of events': {
    constants: ['src/store/retention.ts DEFAULT_RETENTION.retentionMs'],
    tests: ['src/store/event-history.test.ts > retention removes old events in batches and keeps the rest'],
  },
  'stored events': {
    constants: ['src/store/retention.ts DEFAULT_RETENTION.maxEvents'],
    tests: [
      'src/store/event-history.test.ts > retention removes the oldest events above the count limit, regardless of the clock',
    ],
  },
  'stored reboots per node': {
    constants: ['src/store/tails/limits.ts TAIL_LIMITS.reboots'],
    tests: [
      'src/store/tails/journal-tails.test.ts > journal tails are limited in lines, characters, boots, kernel lines and reboots',
    ],
  },
  'stored journals per node': {
    constants: ['src/store/tails/limits.ts TAIL_LIMITS.boots', 'src/store/tails/limits.ts TAIL_LIMITS.lines'],
    tests: [
      'src/store/tails/journal-tails.test.ts > journal tails are limited in lines, characters, boots, kernel lines and reboots',
    ],
  },
  'stored netconsole lines per host': {
    constants: ['src/store/tails/limits.ts TAIL_LIMITS.kernelLines'],
    tests: [
      'src/store/tails/journal-tails.test.ts > journal tails are limited in lines, characters, boots, kernel lines and reboots',
    ],
  },
  'netconsole lines per host and second': {
    constants: ['src/clients/netconsole/line-buffer.ts MAX_LINES_PER_SECOND'],
    tests: ['src/clients/netconsole/sink.test.ts > the line buffer drops lines above the rate limit'],
  },
  'entries of a list in the configuration, such as hosts': {
    constants: ['src/config/schema/configuration.ts MAX_ENTRIES'],
    tests: ['test/limits/files.test.ts > one entry too many in %s is refused with the list and its limit'],
  },
  'routes, receivers and inhibitions': {
    constants: ['src/config/schema/alerts.ts MAX_ENTRIES'],
    tests: ['test/limits/files.test.ts > one entry too many in %s is refused with the list and its limit'],
  },
  'Proxmox clusters, UPSes, entries of `ups.hosts`': {
    constants: ['src/config/schema/proxmox.ts MAX_ENTRIES', 'src/config/schema/ups.ts MAX_ENTRIES'],
    tests: ['test/limits/files.test.ts > one entry too many in %s is refused with the list and its limit'],
  },
  'power supplies and probes of a host': {
    constants: ['src/config/schema/hosts.ts MAX_POWER_SUPPLIES', 'src/config/schema/probes.ts MAX_PROBES'],
    tests: ['test/limits/files.test.ts > one entry too many in %s is refused with the list and its limit'],
  },
  'refused logins in a row at a BMC or a TPAP device': {
    constants: ['LOGINS_BEFORE_BACKOFF', 'INITIAL_BACKOFF_MS', 'MAX_BACKOFF_MS'].map(
      (name) => `src/drivers/power/login-backoff.ts ${name}`,
    ),
    tests: [
      'src/drivers/power/login-backoff.test.ts > refused logins are spaced out, until the credentials change or one is accepted',
    ],
  },
  'outlets listed for a power device': {
    constants: ['src/config/schema/power-devices.ts MAX_OUTLETS'],
    tests: ['test/limits/files.test.ts > one entry too many in %s is refused with the list and its limit'],
  },
  'targets of a boot gate': {
    constants: ['src/config/schema/nodes.ts MAX_BOOT_GATE_TARGETS'],
    tests: ['src/app/node-package/settings-file.test.ts > a boot gate takes 32 targets of a kind, and no more'],
  },
  'entities of Home Assistant, for `discover` and `init`': {
    constants: ['src/drivers/power/home-assistant/setup.ts MAX_STATES_BYTES'],
    tests: ['test/power-devices/setup.test.ts > a list of entities of more than 32 MiB is refused'],
  },
  'expected heartbeats': {
    constants: ['src/config/schema/heartbeats.ts MAX_ENTRIES'],
    tests: ['test/limits/files.test.ts > one entry too many in %s is refused with the list and its limit'],
  },
  'hosts pinged without `fping`': {
    constants: ['src/drivers/probes/echo/ping.ts MAX_PING_TARGETS'],
    tests: ['src/drivers/probes/icmp.test.ts > ping is not used as a fallback for many targets'],
  },
  'a response from Proxmox': {
    constants: ['src/clients/proxmox/api/endpoint.ts MAX_RESPONSE_BYTES'],
    tests: [
      'src/clients/proxmox/api/endpoint.test.ts > a response larger than 8 MiB fails with an error that names the limit',
      'src/core/checks/cluster/api-access.test.ts > a response that was too large raises PveApiUnreadable',
    ],
  },
  'runs of guest patching kept': {
    constants: ['src/engine/patching/run-log.ts MAX_PATCH_RUNS'],
    tests: ['src/engine/patching/run-log.test.ts > only the newest runs are kept'],
  },
  'guests in one run of patching': {
    constants: ['src/engine/patching/run-log.ts MAX_PATCHED_GUESTS'],
    tests: [
      'src/engine/patching/run-log.test.ts > a report of too many guests is refused, and the summary of many stays short',
    ],
  },
  'time without a report from Ansible': {
    constants: ['src/engine/patching/run-log.ts REPORT_TIMEOUT_MS'],
    tests: [
      'src/engine/patching/run-log.test.ts > a run that stops reporting times out with one summary, even after a restart',
    ],
  },
  'rows in a transaction with etcd': {
    constants: ['src/core/pair/rows.ts MAX_BATCH_ROWS'],
    tests: [
      'test/peers/etcd.test.ts > many or large rows are written in batches that etcd accepts, with power operations last',
    ],
  },
  'a response from etcd': {
    constants: ['src/clients/etcd/gateway.ts MAX_RESPONSE_BYTES'],
    tests: ['test/peers/etcd.test.ts > %s is not mistaken for an empty etcd'],
  },
  '`apt-get update` on a host before its update': {
    constants: ['src/clients/ssh/updates/host-updater.ts MAX_REFRESH_MS'],
    tests: [
      'test/peers/updates/upgrade.test.ts > a mirror that hangs ends the check and the upgrade at their deadlines',
    ],
  },
  'rolling updates in the history': {
    constants: ['src/core/updates/steps/finish.ts MAX_STORED_RUNS'],
    tests: ['test/limits/update-history.test.ts > the last 20 rolling updates are kept'],
  },
  'lines read from a task log': {
    constants: ['src/clients/proxmox/polling/tasks-section.ts MAX_LINES'],
    tests: [
      'src/clients/proxmox/polling/tasks-section.test.ts > an endless log is read for 100,000 lines, and counts as incomplete',
    ],
  },
  'guest agents visited in one poll': {
    constants: ['src/engine/guests/monitor.ts MAX_AGENT_QUERIES_PER_NODE'],
    tests: [
      'test/guests/cost.test.ts > with 500 guests a poll queries 8 agents on each node, and a hung VM does not wait for its turn',
    ],
  },
  'Guest configurations that one `what-if` or `audit` reads again': {
    constants: ['src/app/proxmox/failover-facts.ts MAX_REFRESHED_GUESTS'],
    tests: [
      'test/sim/what-if/stories.test.ts > a request reads 50 guests again, beginning with those that have a problem',
    ],
  },
  'VMs that one `audit` looks into': {
    constants: ['src/engine/guests/facts.ts MAX_AUDITED_VMS_PER_NODE'],
    tests: [
      'test/guests/cost.test.ts > an audit inspects 20 VMs of a node, and skips those whose watchdog is known to be fed',
    ],
  },
  'a response from a guest agent': {
    constants: ['src/clients/proxmox/guests/agent.ts MAX_RESPONSE_BYTES'],
    tests: ['test/guests/cost.test.ts > a guest agent response larger than 64 KiB is dropped'],
  },
  'output of a power command': {
    constants: ['src/drivers/power/command/run.ts MAX_OUTPUT_BYTES'],
    tests: [
      'src/drivers/power/command/device.test.ts > more than 64 KiB of output is malformed, even if it starts with a valid status',
    ],
  },
  'output of a fence agent': {
    constants: ['src/drivers/power/fence/device.ts MAX_OUTPUT_BYTES'],
    tests: ['src/drivers/power/fence/device.test.ts > agent output beyond 256 KiB is ignored'],
  },
}

export function fileAndTitle(test: string): { readonly file: string; readonly title: string } {
  const [file = '', ...title] = test.split(' > ')
  return { file, title: title.join(' > ') }
}

/** The test files that run with a capped heap, which are all files that a row names. */
export const CAPPED = [
  ...new Set(Object.values(ROWS).flatMap(({ tests }) => tests.map((test) => fileAndTitle(test).file))),
]
