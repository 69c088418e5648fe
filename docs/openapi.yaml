# Generated from the schemas in src/api by `npm run generate`; do not edit.

openapi: 3.1.0
info:
  title: proxmox-watchdog
  version: "1"
  description: |-
    The same API is served on the HTTP port and on the Unix socket `control.sock` in the state directory (mode 0660).
    The socket accepts every call from anyone who may open it. Anyone who reaches the port may read, unless `http.read` is
    `login` or the operation says otherwise. On the port, a change needs an operator's login or token, and the server sets
    `by` from it. See docs/access.md.

    Responses may gain fields. An optional field is missing if it has no value.
servers:
  - url: "{origin}"
    variables:
      origin: { default: http://127.0.0.1:8000 }
security:
  - {}
  - token: []
paths:
  /api/v1/status:
    get:
      tags: [ status ]
      operationId: status
      description: |-
        Everything at a glance.

        These fields also appear under their former names: `operations` as `plans`, `requests` as `claims`, `events[].operation` as `intent`, `brokenProbes` as `brokenChannels`, `hosts[].probes` as `channels`, `references[].probes` as `channels`, `health.proved.healthy` as `well`.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  version: { type: string }
                  at: { type: string, format: date-time, description: "a point in time, UTC" }
                  started: { $ref: "#/components/schemas/Past" }
                  configuration: { type: string, description: "the file, or `environment`" }
                  mode:
                    type: string
                    enum: [ dry-run, act ]
                    description: what is in force
                  dryRunForced: { description: why it does not act although it is configured to, type: string }
                  round:
                    type: object
                    properties:
                      number: { type: integer }
                      intervalMs: { type: number }
                      started: { $ref: "#/components/schemas/Past" }
                    required: [ number, intervalMs ]
                  health: { $ref: "#/components/schemas/Health" }
                  pair:
                    description: who leads, and how the instances are; missing on one that runs alone
                    type: object
                    properties:
                      name: { type: string, description: this instance }
                      role:
                        type: string
                        enum: [ leader, follower, detached ]
                      leader:
                        type: object
                        properties:
                          name: { type: string }
                          url: { type: string }
                          since: { $ref: "#/components/schemas/Past" }
                        required: [ name ]
                      etcdError: { description: why etcd cannot be used, type: string }
                      instances:
                        type: array
                        items:
                          type: object
                          properties:
                            name: { type: string }
                            role:
                              type: string
                              enum: [ leader, follower, detached, observer, not-responding, unknown ]
                            version: { type: string }
                            url: { type: string }
                            heard: { description: when it was last seen in etcd, $ref: "#/components/schemas/Past" }
                            hostsUp: { description: how many hosts it sees up; missing without a fresh report, type: integer }
                            problems:
                              type: array
                              items: { type: string }
                            differences:
                              type: array
                              items: { type: string }
                              description: where its configuration differs from that of this instance
                          required: [ name, role, version, heard, problems, differences ]
                    required: [ name, role, instances ]
                  referencesAnswer:
                    type: [ boolean, "null" ]
                  selfIsolated: { description: since when no reference answers, $ref: "#/components/schemas/Past" }
                  storms:
                    type: array
                    items:
                      type: object
                      properties:
                        cluster: { type: string }
                        since: { $ref: "#/components/schemas/Past" }
                      required: [ cluster, since ]
                  brokenProbes:
                    type: array
                    items: { type: string }
                    description: probes that are broken
                  troubles:
                    description: what is wrong with hosts, power and clusters, the worst first; empty where nothing is
                    type: array
                    items:
                      type: object
                      properties:
                        severity:
                          type: string
                          enum: [ critical, warning ]
                        sentence: { type: string, description: what is wrong first }
                      required: [ severity, sentence ]
                  hosts:
                    type: array
                    items: { $ref: "#/components/schemas/Host" }
                  references:
                    type: array
                    items: { $ref: "#/components/schemas/Reference" }
                  devices:
                    type: array
                    items: { $ref: "#/components/schemas/Device" }
                  otherOutlets:
                    type: array
                    items: { $ref: "#/components/schemas/Outlet" }
                    description: outlets that feed no host
                  operations:
                    type: array
                    items: { $ref: "#/components/schemas/PowerOperation" }
                    description: power operations in progress
                  requests:
                    type: array
                    items: { $ref: "#/components/schemas/PowerRequest" }
                    description: active power requests
                  events:
                    type: array
                    items: { $ref: "#/components/schemas/Event" }
                    description: the last few, oldest first
                required: [ version, at, started, configuration, mode, round, health, referencesAnswer, storms, brokenProbes, hosts, references, devices, otherOutlets, operations, requests, events ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/hosts/{host}:
    get:
      tags: [ hosts ]
      operationId: host
      description: |-
        One host: its evidence, every guard, and what happens next and when.

        These fields also appear under their former names: `operations` as `plans`, `requests` as `claims`, `host.probes` as `channels`.
      parameters:
        - name: host
          in: path
          required: true
          schema: { type: string }
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  host: { $ref: "#/components/schemas/Host" }
                  sentence: { description: where it stands, type: string }
                  guards:
                    type: array
                    items:
                      type: object
                      properties:
                        code: { type: string }
                        sentence: { type: string }
                        holds: { type: boolean }
                      required: [ code, sentence, holds ]
                    description: every guard that applies, holding or not
                  operations:
                    type: array
                    items: { $ref: "#/components/schemas/PowerOperation" }
                  requests:
                    type: array
                    items: { $ref: "#/components/schemas/PowerRequest" }
                required: [ host, guards, operations, requests ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/events:
    get:
      tags: [ events ]
      operationId: events
      description: |-
        The history of what happened.

        These fields also appear under their former names: `events[].operation` as `intent`.
      parameters:
        - name: host
          in: query
          required: false
          description: only of this host
          schema: { type: string, maxLength: 255 }
        - name: code
          in: query
          required: false
          description: only with this code
          schema: { type: string, maxLength: 64 }
        - name: operation
          in: query
          required: false
          description: only of this power operation
          schema: { type: string, maxLength: 64 }
        - name: intent
          in: query
          required: false
          description: former name of `operation`
          schema: { type: string, maxLength: 64 }
        - name: since
          in: query
          required: false
          description: only from then on
          schema: { type: string, format: date-time }
        - name: after
          in: query
          required: false
          description: "only with a greater id: the first after it"
          schema: { type: integer, minimum: 0 }
        - name: limit
          in: query
          required: false
          description: "at most this many: the newest, or with `after` the first"
          schema: { default: 100, type: integer, minimum: 1, maximum: 1000 }
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  events:
                    type: array
                    items: { $ref: "#/components/schemas/Event" }
                    description: oldest first
                required: [ events ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/outlets:
    get:
      tags: [ outlets ]
      operationId: outlets
      description: Power devices and outlets.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  outlets:
                    type: array
                    items: { $ref: "#/components/schemas/Outlet" }
                  devices:
                    type: array
                    items: { $ref: "#/components/schemas/Device" }
                required: [ outlets, devices ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/health:
    get:
      tags: [ health ]
      operationId: health
      description: |-
        The health of the watchdog itself; always 200. See also /healthz and /readyz.

        These fields also appear under their former names: `proved.healthy` as `well`.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Health" }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/events/stream:
    get:
      tags: [ events ]
      operationId: stream
      description: |-
        Events as they happen, as server-sent events: `id` is the event’s id, `data` one event. With `after` those stored since come first, so that nothing is missed over a reconnect.

        Socket only.

        These fields also appear under their former names: `operation` as `intent`.
      parameters:
        - name: host
          in: query
          required: false
          description: only of this host
          schema: { type: string, maxLength: 255 }
        - name: code
          in: query
          required: false
          description: only with this code
          schema: { type: string, maxLength: 64 }
        - name: operation
          in: query
          required: false
          description: only of this power operation
          schema: { type: string, maxLength: 64 }
        - name: intent
          in: query
          required: false
          description: former name of `operation`
          schema: { type: string, maxLength: 64 }
        - name: after
          in: query
          required: false
          description: "only with a greater id: the first after it"
          schema: { type: integer, minimum: 0 }
      responses:
        "200":
          description: Success.
          content:
            text/event-stream:
              x-itemSchema: { $ref: "#/components/schemas/Event" }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/orders:
    post:
      tags: [ orders ]
      operationId: orders
      description: |-
        Orders something: switch, pause, resume, maintenance, clear a lockout, accept a replaced device, postpone a power failure stage.

        On the port: operators only.

        These fields also appear under their former names: `operation` as `intent`.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              oneOf:
                - type: object
                  properties:
                    by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
                    order: { type: string, const: switch }
                    target: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: "a host, or DEVICE/OUTLET" }
                    goal:
                      type: string
                      enum: [ on, off, cycle ]
                    reason: { type: string, minLength: 1, maxLength: 500, pattern: "^\\P{Cc}*$" }
                    protected: { default: false, description: switch it even though the outlet is protected, type: boolean }
                    verify: { description: a supervised cycle that proves the mapping, type: boolean }
                    holdMs: { description: "between OFF and ON, instead of the configured time", type: integer, minimum: 0, maximum: 86400000 }
                    untilMs:
                      description: "for `off`, and needed there: how long it stays off, or `release`"
                      anyOf:
                        - { type: integer, minimum: 1000, maximum: 31622400000 }
                        - { type: string, const: release }
                  required: [ by, order, target, goal, reason ]
                  additionalProperties: false
                - type: object
                  properties:
                    by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
                    order: { type: string, const: pause }
                    target: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                    forMs: { type: integer, minimum: 1000, maximum: 31622400000 }
                    reason: { type: string, minLength: 1, maxLength: 500, pattern: "^\\P{Cc}*$" }
                  required: [ by, order, target, reason ]
                  additionalProperties: false
                - type: object
                  properties:
                    by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
                    order: { type: string, const: resume }
                    target: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                  required: [ by, order, target ]
                  additionalProperties: false
                - type: object
                  properties:
                    by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
                    order: { type: string, const: postpone }
                    forMs: { type: integer, minimum: 1000, maximum: 31622400000, description: how much later the next stage begins }
                  required: [ by, order, forMs ]
                  additionalProperties: false
                - type: object
                  properties:
                    by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
                    order: { type: string, const: maintenance }
                    host: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                    forMs: { type: integer, minimum: 1000, maximum: 31622400000 }
                    reason: { type: string, minLength: 1, maxLength: 500, pattern: "^\\P{Cc}*$" }
                  required: [ by, order, host, forMs, reason ]
                  additionalProperties: false
                - type: object
                  properties:
                    by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
                    order: { type: string, const: maintenance-end }
                    host: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                  required: [ by, order, host ]
                  additionalProperties: false
                - type: object
                  properties:
                    by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
                    order: { type: string, const: clear-lockout }
                    host: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                  required: [ by, order, host ]
                  additionalProperties: false
                - type: object
                  properties:
                    by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
                    order: { type: string, const: accept-device }
                    device: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                  required: [ by, order, device ]
                  additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  operation: { description: "the ID of the power operation that carries it out, if it has started", type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  operation: { description: "the ID of the power operation that carries it out, if it has started", type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/reload:
    post:
      tags: [ reload ]
      operationId: reload
      description: |-
        Reads the configuration again. A refused one leaves the old in force.

        On the port: operators only.
      security:
        - token: [ operator ]
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  sentence: { type: string }
                required: [ ok, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  sentence: { type: string }
                required: [ ok, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/backup:
    post:
      tags: [ backup ]
      operationId: backup
      description: |-
        Writes a consistent copy of the state to a new file, as the user of the watchdog.

        Socket only.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                file: { type: string, maxLength: 4096, format: starts_with, pattern: ^\/.*, description: must not exist yet }
              required: [ file ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  file: { type: string }
                required: [ file ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/export:
    get:
      tags: [ export ]
      operationId: export
      description: |-
        The situation as a file for `plan`.

        Socket only.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema: { description: the situation as `plan FILE` reads it; holds no secret }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/openapi.json:
    get:
      tags: [ openapi.json ]
      operationId: openApi
      description: The description of this API in OpenAPI 3.1.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema: {}
        default: { $ref: "#/components/responses/Error" }
  /api/v1/alerts:
    get:
      tags: [ alerts ]
      operationId: alerts
      description: |-
        Firing and past alerts.

        These fields also appear under their former names: `alerts[].notified` as `told`.
      parameters:
        - name: status
          in: query
          required: false
          description: only these
          schema:
            type: string
            enum: [ firing, resolved, notice ]
        - name: before
          in: query
          required: false
          description: "only with a smaller number: the next page"
          schema: { type: integer, minimum: 1 }
        - name: limit
          in: query
          required: false
          description: at most this many
          schema: { default: 100, type: integer, minimum: 1, maximum: 1000 }
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  alerts:
                    type: array
                    items: { $ref: "#/components/schemas/Alert" }
                    description: newest first
                required: [ alerts ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/alerts/{id}:
    get:
      tags: [ alerts ]
      operationId: alert
      description: |-
        One alert: its timeline, and the delivery of its notifications.

        These fields also appear under their former names: `alert.notified` as `told`, `inhibits` as `folded`.
      parameters:
        - name: id
          in: path
          required: true
          schema: { type: integer }
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  alert: { $ref: "#/components/schemas/Alert" }
                  timeline:
                    type: array
                    items:
                      type: object
                      properties:
                        at: { type: string, format: date-time, description: "a point in time, UTC" }
                        kind:
                          type: string
                          enum: [ fired, changed, escalated, note, muted, unmuted, acknowledged, sent, failed, resolved ]
                        sentence: { type: string }
                      required: [ at, kind, sentence ]
                    description: what happened, oldest first
                  deliveries:
                    type: array
                    items: { $ref: "#/components/schemas/Delivery" }
                    description: the messages about it
                  inhibits: { type: integer, description: how many alerts it inhibits }
                  extra:
                    description: what else its source sent, as it was
                    type: object
                    propertyNames: { type: string }
                    additionalProperties: {}
                required: [ alert, timeline, deliveries, inhibits ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/alerting:
    get:
      tags: [ alerting ]
      operationId: alerting
      description: "The health of alerting: channels, queues, the last drill, heartbeats, hooks."
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  firing:
                    type: object
                    propertyNames: { type: string }
                    additionalProperties: { type: integer }
                    description: alerts that fire, by severity
                  inbox: { type: integer, description: what came in and is not dispatched yet }
                  channels:
                    type: array
                    items: { $ref: "#/components/schemas/NotificationChannel" }
                  drill: { description: the last one, $ref: "#/components/schemas/Drill" }
                  drillWorked: { description: the last one in which every leg worked, $ref: "#/components/schemas/Past" }
                  drillDue: { $ref: "#/components/schemas/Future" }
                  heartbeatsOut:
                    type: array
                    items: { $ref: "#/components/schemas/HeartbeatOut" }
                  heartbeatsIn:
                    type: array
                    items: { $ref: "#/components/schemas/HeartbeatIn" }
                  hooks:
                    type: object
                    propertyNames: { type: string }
                    additionalProperties:
                      type: object
                      propertyNames: { type: string }
                      additionalProperties: { type: integer }
                    description: calls of each hook since the process started, by result
                required: [ firing, inbox, channels, heartbeatsOut, heartbeatsIn, hooks ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/silences:
    get:
      tags: [ silences ]
      operationId: silences
      description: Active silences.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  silences:
                    type: array
                    items: { $ref: "#/components/schemas/Silence" }
                    description: those that have not ended
                required: [ silences ]
        default: { $ref: "#/components/responses/Error" }
    post:
      tags: [ silences ]
      operationId: silence
      description: |-
        Mutes matching alerts for a while; they are still recorded.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
                matchers:
                  minItems: 1
                  maxItems: 32
                  type: array
                  items: { type: string, minLength: 1, maxLength: 1024, pattern: "^\\P{Cc}*$" }
                  description: 'as in Alertmanager: `host=pve2`, `alertname!=X`, `host=~"pve.*"`, `!~`'
                forMs: { type: integer, minimum: 1000, maximum: 31622400000, description: "how long, in milliseconds; it ends by itself" }
                comment: { default: "", type: string, maxLength: 500, pattern: "^\\P{Cc}*$" }
              required: [ by, matchers, forMs ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  id: { description: of the new silence, type: integer }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  id: { description: of the new silence, type: integer }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/deliveries:
    get:
      tags: [ deliveries ]
      operationId: deliveries
      description: Messages to channels, and what became of them.
      parameters:
        - name: state
          in: query
          required: false
          description: "only these: `dead` for the dead letters"
          schema:
            type: string
            enum: [ queued, sending, delivered, merged, dropped, dead ]
        - name: channel
          in: query
          required: false
          description: only of this channel
          schema: { type: string, maxLength: 255 }
        - name: alert
          in: query
          required: false
          description: only about this alert
          schema: { type: integer, minimum: 1 }
        - name: before
          in: query
          required: false
          description: "only with a smaller number: the next page"
          schema: { type: integer, minimum: 1 }
        - name: limit
          in: query
          required: false
          description: at most this many
          schema: { default: 100, type: integer, minimum: 1, maximum: 1000 }
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  deliveries:
                    type: array
                    items: { $ref: "#/components/schemas/Delivery" }
                    description: newest first
                required: [ deliveries ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/alerts/{id}/ack:
    post:
      tags: [ alerts ]
      operationId: acknowledge
      description: |-
        Acknowledges an alert, which stops reminders and escalation.

        On the port: operators only.
      security:
        - token: [ operator ]
      parameters:
        - name: id
          in: path
          required: true
          schema: { type: integer }
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
                comment: { default: "", type: string, maxLength: 500, pattern: "^\\P{Cc}*$" }
              required: [ by ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/silences/{id}/end:
    post:
      tags: [ silences ]
      operationId: endSilence
      description: |-
        Ends a silence now; alerts that are still firing are sent.

        On the port: operators only.
      security:
        - token: [ operator ]
      parameters:
        - name: id
          in: path
          required: true
          schema: { type: integer }
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
              required: [ by ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/deliveries/replay:
    post:
      tags: [ deliveries ]
      operationId: replay
      description: |-
        Puts dead letters back into the queue.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
                ids:
                  description: these dead letters
                  minItems: 1
                  maxItems: 1000
                  type: array
                  items: { type: integer, minimum: 1 }
                channel: { description: "all of this channel. Without either: all that there are", type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
              required: [ by ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/alerting/test:
    post:
      tags: [ alerting ]
      operationId: testChannels
      description: |-
        Sends a test message through one channel or all, and waits for the results.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                channel: { description: "without it: each of them", type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean, description: every one worked }
                  legs:
                    type: array
                    items: { $ref: "#/components/schemas/DrillLeg" }
                required: [ ok, legs ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/alerting/drill:
    post:
      tags: [ alerting ]
      operationId: drill
      description: |-
        Sends a test alert along one delivery path or all, and checks that it arrives.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                channel: { description: "without it: each of them", type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Drill" }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/clusters:
    get:
      tags: [ clusters ]
      operationId: clusters
      description: "Each Proxmox cluster: nodes, quorum and its margin, HA, storages, who disagrees, and what could not be read."
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  clusters:
                    type: array
                    items: { $ref: "#/components/schemas/Cluster" }
                required: [ clusters ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/clusters/{cluster}/guests:
    get:
      tags: [ clusters ]
      operationId: guests
      description: The guests of one cluster.
      parameters:
        - name: cluster
          in: path
          required: true
          schema: { type: string }
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  cluster: { type: string }
                  trusted: { type: boolean, description: based on a fresh view with quorum; otherwise this is the last known state }
                  guests:
                    type: array
                    items: { $ref: "#/components/schemas/Guest" }
                required: [ cluster, trusted, guests ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/history:
    get:
      tags: [ history ]
      operationId: history
      description: The history of a metric, fetched from the round-robin data of Proxmox.
      parameters:
        - name: cluster
          in: query
          required: false
          description: needed where there are several
          schema: { type: string, minLength: 1, maxLength: 253 }
        - name: target
          in: query
          required: false
          description: a node, a guest by number, id or name, or `storage/NODE/NAME`; without it the whole cluster
          schema: { type: string, minLength: 1, maxLength: 253 }
        - name: metric
          in: query
          required: true
          schema:
            type: string
            enum: [ cpu, mem, disk, net, load ]
        - name: from
          in: query
          required: false
          description: an hour before `to` without it
          schema: { type: string, format: date-time }
        - name: to
          in: query
          required: false
          description: now without it
          schema: { type: string, format: date-time }
        - name: cf
          in: query
          required: false
          description: the average of each interval, or its highest value
          schema:
            default: AVERAGE
            type: string
            enum: [ AVERAGE, MAX ]
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  cluster: { type: string }
                  target: { type: string, description: "`node/pve1`, `qemu/100`, `storage/pve1/local`, or `cluster`" }
                  title: { type: string, description: for people }
                  metric:
                    type: string
                    enum: [ cpu, mem, disk, net, load ]
                  cf:
                    type: string
                    enum: [ AVERAGE, MAX ]
                  from: { type: string, format: date-time, description: "a point in time, UTC" }
                  to: { type: string, format: date-time, description: "a point in time, UTC" }
                  timeframe:
                    type: string
                    enum: [ hour, day, week, month, year ]
                    description: of the round-robin data of Proxmox
                  resolutionS:
                    description: seconds from one point to the next; null where there are not two
                    type: [ number, "null" ]
                  reaches: { type: boolean, description: "false: it begins before what is kept or was recorded" }
                  firstDataS: { description: the first point that has a value, type: number }
                  lines:
                    type: array
                    items: { $ref: "#/components/schemas/HistoryLine" }
                  missing:
                    type: array
                    items: { type: string }
                    description: a sentence for each node whose data could not be fetched, or is not there
                required: [ cluster, target, title, metric, cf, from, to, timeframe, resolutionS, reaches, lines, missing ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/nodes/{node}/reboots:
    get:
      tags: [ nodes ]
      operationId: reboots
      description: |-
        Why a Proxmox node rebooted. `:node` is its name, `CLUSTER/NODE` (with %2F), or the host that it is. Looks into the newest reboot where nobody has, which may take some seconds.

        On the port: with a login, or from this machine.
      parameters:
        - name: node
          in: path
          required: true
          schema: { type: string }
        - name: boot
          in: query
          required: false
          description: "only this one: -1 is the newest"
          schema: { type: integer, minimum: -50, maximum: -1 }
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  cluster: { type: string }
                  node: { type: string }
                  host: { description: the host of the configuration that it is, type: string }
                  reboots:
                    type: array
                    items: { $ref: "#/components/schemas/Reboot" }
                    description: newest first
                required: [ cluster, node, reboots ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/audit:
    get:
      tags: [ audit ]
      operationId: audit
      description: |-
        What would reset a node, what the next loss costs, and what alerting depends on. Takes a few seconds.

        On the port: with a login, or from this machine.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  findings:
                    type: array
                    items: { $ref: "#/components/schemas/AuditFinding" }
                    description: the worst first
                required: [ findings ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/nodes/{node}/watchdog:
    get:
      tags: [ nodes ]
      operationId: nodeWatchdog
      description: |-
        The watchdog of one Proxmox node, inspected now. Takes a few seconds.

        On the port: with a login, or from this machine.

        These fields also appear under their former names: `request` as `wish`.
      parameters:
        - name: node
          in: path
          required: true
          schema: { type: string }
        - name: cluster
          in: query
          required: false
          description: where several clusters have a node of this name
          schema: { type: string, minLength: 1 }
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  request:
                    description: what is wanted of it; missing where nothing is
                    type: object
                    properties:
                      goal:
                        type: string
                        enum: [ disarmed, armed ]
                      forGood: { type: boolean }
                      by: { type: string }
                      reason: { type: string }
                      since: { $ref: "#/components/schemas/Past" }
                      rearm: { description: when it is armed again whatever happens, $ref: "#/components/schemas/Future" }
                      settled: { type: boolean }
                      note: { type: string }
                    required: [ goal, forGood, by, since, settled, note ]
                  working: { type: boolean, description: still in progress }
                  steps:
                    type: array
                    items:
                      type: object
                      properties:
                        id: { type: integer }
                        at: { $ref: "#/components/schemas/Past" }
                        sentence: { type: string }
                      required: [ id, at, sentence ]
                    description: oldest first
                  cluster: { type: string }
                  node: { type: string }
                  armed: { type: string, description: "HA of the whole cluster: armed, standby, disarming, disarmed, unknown" }
                  online: { type: boolean }
                  lrm:
                    type: object
                    properties:
                      state: { type: string }
                      watchdog: { type: string }
                    required: [ state, watchdog ]
                  journal:
                    description: from its journal since it booted
                    type: object
                    properties:
                      mux:
                        type: string
                        enum: [ running, ended, unknown ]
                      driver: { type: string }
                      lrm:
                        type: string
                        enum: [ active, closed, unknown ]
                      crm:
                        type: string
                        enum: [ active, closed, unknown ]
                      clients:
                        type: array
                        items: { type: integer }
                        description: PIDs that connected; disconnects are not logged
                    required: [ mux, lrm, crm, clients ]
                  inside:
                    description: as SSH sees it
                    type: object
                    properties:
                      root: { type: boolean }
                      marker: { type: boolean, description: clients of watchdog-mux are connected }
                      deviceNode: { type: boolean }
                      holders:
                        type: array
                        items:
                          type: object
                          properties:
                            device: { type: string }
                            pid: { type: integer }
                            command: { type: string }
                          required: [ device, pid, command ]
                      devices:
                        type: array
                        items:
                          type: object
                          properties:
                            name: { type: string }
                            identity: { type: string }
                            timeoutS: { type: number }
                            state: { type: string }
                            nowayout: { type: boolean }
                          required: [ name ]
                      modules:
                        type: array
                        items: { type: string }
                      units:
                        type: object
                        propertyNames: { type: string }
                        additionalProperties:
                          type: object
                          properties:
                            enabled: { type: string }
                            active: { type: string }
                          required: [ enabled, active ]
                      configuredModule: { type: string }
                    required: [ root, marker, deviceNode, holders, devices, modules, units ]
                  trouble:
                    type: array
                    items: { type: string }
                    description: what could not be looked at, and why
                  findings:
                    type: array
                    items: { $ref: "#/components/schemas/AuditFinding" }
                required: [ working, steps, cluster, node, armed, trouble, findings ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/nodes/{node}/watchdog/work:
    get:
      tags: [ nodes ]
      operationId: nodeWatchdogWork
      description: |-
        What is being done about the watchdog of one node, step by step. The node is not contacted.

        On the port: with a login, or from this machine.

        These fields also appear under their former names: `request` as `wish`.
      parameters:
        - name: node
          in: path
          required: true
          schema: { type: string }
        - name: cluster
          in: query
          required: false
          description: where several clusters have a node of this name
          schema: { type: string, minLength: 1 }
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  request:
                    description: what is wanted of it; missing where nothing is
                    type: object
                    properties:
                      goal:
                        type: string
                        enum: [ disarmed, armed ]
                      forGood: { type: boolean }
                      by: { type: string }
                      reason: { type: string }
                      since: { $ref: "#/components/schemas/Past" }
                      rearm: { description: when it is armed again whatever happens, $ref: "#/components/schemas/Future" }
                      settled: { type: boolean }
                      note: { type: string }
                    required: [ goal, forGood, by, since, settled, note ]
                  working: { type: boolean, description: still in progress }
                  steps:
                    type: array
                    items:
                      type: object
                      properties:
                        id: { type: integer }
                        at: { $ref: "#/components/schemas/Past" }
                        sentence: { type: string }
                      required: [ id, at, sentence ]
                    description: oldest first
                required: [ working, steps ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/nodes/{node}/watchdog/disarm:
    post:
      tags: [ nodes ]
      operationId: disarmNodeWatchdog
      description: |-
        Disarms HA of its cluster for a time, or the node permanently. Answers once that has started or is refused.

        On the port: operators only.
      security:
        - token: [ operator ]
      parameters:
        - name: node
          in: path
          required: true
          schema: { type: string }
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                cluster: { description: where several clusters have a node of this name, type: string, minLength: 1 }
                by: { type: string, minLength: 1, maxLength: 200 }
                reason: { type: string, maxLength: 500 }
                forMs: { description: "armed again after this, even after a crash; without it permanently", type: number, minimum: 60000, maximum: 2592000000 }
                mode:
                  default: freeze
                  description: what becomes of the services of HA meanwhile
                  type: string
                  enum: [ freeze, ignore ]
                acceptsQuorumLoss: { default: false, type: boolean }
              required: [ by ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string, description: "stable: docs/audit.md" }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string, description: "stable: docs/audit.md" }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/nodes/{node}/watchdog/arm:
    post:
      tags: [ nodes ]
      operationId: armNodeWatchdog
      description: |-
        Arms it again. Answers once that has started.

        On the port: operators only.
      security:
        - token: [ operator ]
      parameters:
        - name: node
          in: path
          required: true
          schema: { type: string }
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                cluster: { description: where several clusters have a node of this name, type: string, minLength: 1 }
                by: { type: string, minLength: 1, maxLength: 200 }
              required: [ by ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string, description: "stable: docs/audit.md" }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string, description: "stable: docs/audit.md" }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/guest-watchdog:
    get:
      tags: [ guest-watchdog ]
      operationId: guestWatchdog
      description: |-
        The watchdog of one VM, inspected now. Takes a few seconds.

        On the port: with a login, or from this machine.
      parameters:
        - name: guest
          in: query
          required: true
          description: its name, its number, or an ID such as qemu/100
          schema: { type: string, minLength: 1, maxLength: 200 }
        - name: cluster
          in: query
          required: false
          description: where several clusters have such a guest
          schema: { type: string, minLength: 1, maxLength: 200 }
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  cluster: { type: string }
                  guest: { type: string }
                  name: { type: string }
                  node: { type: string }
                  verdict:
                    type: string
                    enum: [ fed, unfed, unknown, paused, pending, not-running, none ]
                  sentence: { type: string }
                  device:
                    description: the one in effect
                    type: object
                    properties:
                      model: { type: string }
                      action:
                        type: string
                        enum: [ reset, shutdown, poweroff, pause, debug, none ]
                    required: [ model, action ]
                  pending:
                    description: what it has after its next start
                    type: object
                    properties:
                      device:
                        type: object
                        properties:
                          model: { type: string }
                          action:
                            type: string
                            enum: [ reset, shutdown, poweroff, pause, debug, none ]
                        required: [ model, action ]
                      sentence: { type: string }
                    required: [ sentence ]
                  inside:
                    type: object
                    properties:
                      kernel: { type: string }
                      module:
                        type: string
                        enum: [ loaded, available, missing ]
                      blacklists:
                        type: array
                        items: { type: string }
                      feeders:
                        type: array
                        items:
                          type: object
                          properties:
                            timer: { type: string }
                            program: { type: string }
                          required: [ timer, program ]
                    required: [ kernel, module, blacklists, feeders ]
                  trouble: { description: why the inside could not be inspected, type: string }
                  system:
                    type: string
                    enum: [ debian, ubuntu, alma, windows ]
                  resets:
                    type: object
                    properties:
                      watchdog: { type: number }
                      probable: { type: number }
                      recovery: { type: number }
                    required: [ watchdog, probable, recovery ]
                  untestable: { description: why a test would be refused now, type: string }
                required: [ cluster, guest, name, node, verdict, sentence, resets ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/guest-watchdog/enable:
    post:
      tags: [ guest-watchdog ]
      operationId: enableGuestWatchdog
      description: |-
        Gives a VM an i6300esb watchdog. It does not restart the VM.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                guest: { type: string, minLength: 1, maxLength: 200, description: "its name, its number, or an ID such as qemu/100" }
                cluster: { description: where several clusters have such a guest, type: string, minLength: 1, maxLength: 200 }
                by: { type: string, minLength: 1, maxLength: 200 }
                action:
                  description: by default the one that it has, or reset
                  type: string
                  enum: [ reset, shutdown, poweroff, pause, debug, none ]
                inside: { default: false, description: also make the guest’s systemd feed it, type: boolean }
              required: [ guest, by ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  cluster: { type: string }
                  guest: { type: string }
                  name: { type: string }
                  node: { type: string }
                  verdict:
                    type: string
                    enum: [ fed, unfed, unknown, paused, pending, not-running, none ]
                  sentence: { type: string }
                  device:
                    description: the one in effect
                    type: object
                    properties:
                      model: { type: string }
                      action:
                        type: string
                        enum: [ reset, shutdown, poweroff, pause, debug, none ]
                    required: [ model, action ]
                  pending:
                    description: what it has after its next start
                    type: object
                    properties:
                      device:
                        type: object
                        properties:
                          model: { type: string }
                          action:
                            type: string
                            enum: [ reset, shutdown, poweroff, pause, debug, none ]
                        required: [ model, action ]
                      sentence: { type: string }
                    required: [ sentence ]
                  inside:
                    type: object
                    properties:
                      kernel: { type: string }
                      module:
                        type: string
                        enum: [ loaded, available, missing ]
                      blacklists:
                        type: array
                        items: { type: string }
                      feeders:
                        type: array
                        items:
                          type: object
                          properties:
                            timer: { type: string }
                            program: { type: string }
                          required: [ timer, program ]
                    required: [ kernel, module, blacklists, feeders ]
                  trouble: { description: why the inside could not be inspected, type: string }
                  system:
                    type: string
                    enum: [ debian, ubuntu, alma, windows ]
                  resets:
                    type: object
                    properties:
                      watchdog: { type: number }
                      probable: { type: number }
                      recovery: { type: number }
                    required: [ watchdog, probable, recovery ]
                  untestable: { description: why a test would be refused now, type: string }
                required: [ cluster, guest, name, node, verdict, sentence, resets ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/guest-watchdog/disable:
    post:
      tags: [ guest-watchdog ]
      operationId: disableGuestWatchdog
      description: |-
        Removes the watchdog of a VM. It does not restart the VM.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                guest: { type: string, minLength: 1, maxLength: 200, description: "its name, its number, or an ID such as qemu/100" }
                cluster: { description: where several clusters have such a guest, type: string, minLength: 1, maxLength: 200 }
                by: { type: string, minLength: 1, maxLength: 200 }
              required: [ guest, by ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  cluster: { type: string }
                  guest: { type: string }
                  name: { type: string }
                  node: { type: string }
                  verdict:
                    type: string
                    enum: [ fed, unfed, unknown, paused, pending, not-running, none ]
                  sentence: { type: string }
                  device:
                    description: the one in effect
                    type: object
                    properties:
                      model: { type: string }
                      action:
                        type: string
                        enum: [ reset, shutdown, poweroff, pause, debug, none ]
                    required: [ model, action ]
                  pending:
                    description: what it has after its next start
                    type: object
                    properties:
                      device:
                        type: object
                        properties:
                          model: { type: string }
                          action:
                            type: string
                            enum: [ reset, shutdown, poweroff, pause, debug, none ]
                        required: [ model, action ]
                      sentence: { type: string }
                    required: [ sentence ]
                  inside:
                    type: object
                    properties:
                      kernel: { type: string }
                      module:
                        type: string
                        enum: [ loaded, available, missing ]
                      blacklists:
                        type: array
                        items: { type: string }
                      feeders:
                        type: array
                        items:
                          type: object
                          properties:
                            timer: { type: string }
                            program: { type: string }
                          required: [ timer, program ]
                    required: [ kernel, module, blacklists, feeders ]
                  trouble: { description: why the inside could not be inspected, type: string }
                  system:
                    type: string
                    enum: [ debian, ubuntu, alma, windows ]
                  resets:
                    type: object
                    properties:
                      watchdog: { type: number }
                      probable: { type: number }
                      recovery: { type: number }
                    required: [ watchdog, probable, recovery ]
                  untestable: { description: why a test would be refused now, type: string }
                required: [ cluster, guest, name, node, verdict, sentence, resets ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/guest-watchdog/test:
    post:
      tags: [ guest-watchdog ]
      operationId: testGuestWatchdog
      description: |-
        Crashes the kernel of a VM to test its watchdog. Answers once that has started.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                guest: { type: string, minLength: 1, maxLength: 200, description: "its name, its number, or an ID such as qemu/100" }
                cluster: { description: where several clusters have such a guest, type: string, minLength: 1, maxLength: 200 }
                by: { type: string, minLength: 1, maxLength: 200 }
                confirm: { type: string, minLength: 1, maxLength: 200, description: the name of the VM }
              required: [ guest, by, confirm ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  state:
                    type: string
                    enum: [ running, passed, failed ]
                  sentence: { type: string }
                required: [ state, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/guest-watchdog/last-test:
    get:
      tags: [ guest-watchdog ]
      operationId: guestWatchdogTest
      description: |-
        The progress or result of the last test of a VM’s watchdog.

        On the port: with a login, or from this machine.
      parameters:
        - name: guest
          in: query
          required: true
          description: its name, its number, or an ID such as qemu/100
          schema: { type: string, minLength: 1, maxLength: 200 }
        - name: cluster
          in: query
          required: false
          description: where several clusters have such a guest
          schema: { type: string, minLength: 1, maxLength: 200 }
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  state:
                    type: string
                    enum: [ running, passed, failed ]
                  sentence: { type: string }
                required: [ state, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/updates:
    get:
      tags: [ updates ]
      operationId: updates
      description: "Rolling updates of hosts: the schedule, and the live or last run."
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  schedule:
                    description: missing where updates are not configured
                    type: object
                    properties:
                      hosts:
                        readOnly: true
                        type: array
                        items: { type: string }
                      automatic: { type: boolean }
                      windows:
                        readOnly: true
                        type: array
                        items: { type: string }
                      opens: { description: missing while a run may begin, $ref: "#/components/schemas/Future" }
                    required: [ hosts, automatic, windows ]
                  run:
                    description: the live run, or else the last one
                    type: object
                    properties:
                      id: { type: string }
                      by: { type: string }
                      state:
                        type: string
                        enum: [ running, waiting, paused, stopped, aborting, aborted, finished ]
                        description: "`waiting` continues by itself; `paused` (by a person) and `stopped` (by a failure) need `resume`"
                      code: { description: "why it is waiting, paused or stopped", type: string }
                      sentence: { type: string, description: "what it is doing, or how it ended" }
                      securityOnly: { type: boolean }
                      started: { $ref: "#/components/schemas/Past" }
                      ended: { $ref: "#/components/schemas/Past" }
                      leftMs: { description: estimated from the hosts that are done, type: number }
                      leftovers:
                        readOnly: true
                        description: what a live run has changed and not undone yet
                        type: array
                        items: { type: string }
                      hosts:
                        type: array
                        items:
                          type: object
                          properties:
                            host: { type: string }
                            step:
                              type: string
                              enum: [ pending, checking, entering-maintenance, draining, upgrading, rebooting, booting, starting-guests, leaving-maintenance, returning-guests, observing, finished ]
                            since: { description: when the step began, $ref: "#/components/schemas/Past" }
                            tookMs: { description: once it is finished, type: number }
                            result:
                              type: string
                              enum: [ not-updated, incomplete, updated, up-to-date ]
                              description: "`incomplete`: it may have been changed, and is not verified"
                            packages: { type: number }
                            rebootReasons:
                              readOnly: true
                              type: array
                              items: { type: string }
                            guests:
                              type: array
                              items:
                                type: object
                                properties:
                                  guest: { type: string }
                                  name: { type: string }
                                  way:
                                    type: string
                                    enum: [ ha, migrate, shut-down, with-host, stay, blocked ]
                                  target: { type: string }
                                  sentence: { type: string }
                                  step:
                                    type: string
                                    enum: [ leaving, away, back, left ]
                                required: [ guest, name, way, sentence, step ]
                            notes:
                              readOnly: true
                              type: array
                              items: { type: string }
                          required: [ host, step, since, result, rebootReasons, guests, notes ]
                        description: in their order
                    required: [ id, by, state, sentence, securityOnly, started, leftovers, hosts ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/updates/history:
    get:
      tags: [ updates ]
      operationId: updateHistory
      description: The last rolling updates, newest first.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  runs:
                    type: array
                    items:
                      type: object
                      properties:
                        id: { type: string }
                        by: { type: string }
                        state:
                          type: string
                          enum: [ running, waiting, paused, stopped, aborting, aborted, finished ]
                          description: "`waiting` continues by itself; `paused` (by a person) and `stopped` (by a failure) need `resume`"
                        code: { description: "why it is waiting, paused or stopped", type: string }
                        sentence: { type: string, description: "what it is doing, or how it ended" }
                        securityOnly: { type: boolean }
                        started: { $ref: "#/components/schemas/Past" }
                        ended: { $ref: "#/components/schemas/Past" }
                        leftMs: { description: estimated from the hosts that are done, type: number }
                        leftovers:
                          readOnly: true
                          description: what a live run has changed and not undone yet
                          type: array
                          items: { type: string }
                        hosts:
                          type: array
                          items:
                            type: object
                            properties:
                              host: { type: string }
                              step:
                                type: string
                                enum: [ pending, checking, entering-maintenance, draining, upgrading, rebooting, booting, starting-guests, leaving-maintenance, returning-guests, observing, finished ]
                              since: { description: when the step began, $ref: "#/components/schemas/Past" }
                              tookMs: { description: once it is finished, type: number }
                              result:
                                type: string
                                enum: [ not-updated, incomplete, updated, up-to-date ]
                                description: "`incomplete`: it may have been changed, and is not verified"
                              packages: { type: number }
                              rebootReasons:
                                readOnly: true
                                type: array
                                items: { type: string }
                              guests:
                                type: array
                                items:
                                  type: object
                                  properties:
                                    guest: { type: string }
                                    name: { type: string }
                                    way:
                                      type: string
                                      enum: [ ha, migrate, shut-down, with-host, stay, blocked ]
                                    target: { type: string }
                                    sentence: { type: string }
                                    step:
                                      type: string
                                      enum: [ leaving, away, back, left ]
                                  required: [ guest, name, way, sentence, step ]
                              notes:
                                readOnly: true
                                type: array
                                items: { type: string }
                            required: [ host, step, since, result, rebootReasons, guests, notes ]
                          description: in their order
                      required: [ id, by, state, sentence, securityOnly, started, leftovers, hosts ]
                required: [ runs ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/updates/plan:
    post:
      tags: [ updates ]
      operationId: planUpdate
      description: |-
        What a rolling update would do, and what speaks against it. Runs `apt-get update` on the hosts, which may take minutes.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                only:
                  description: "default: every host"
                  minItems: 1
                  maxItems: 1000
                  type: array
                  items: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                securityOnly: { description: "default: as configured", type: boolean }
                now: { description: do not wait for a window, type: boolean }
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  securityOnly: { type: boolean }
                  startsInMs: { type: number }
                  takesMs: { type: number, description: a rough estimate }
                  objections:
                    readOnly: true
                    type: array
                    items:
                      type: object
                      properties:
                        code: { type: string }
                        sentence: { type: string }
                        lasting: { description: a run does not wait for it to pass, type: boolean }
                      required: [ code, sentence ]
                  hosts:
                    readOnly: true
                    type: array
                    items:
                      type: object
                      properties:
                        host: { type: string }
                        canary: { type: boolean }
                        runsWatchdog: { type: boolean }
                        packages:
                          description: missing where the host could not be checked
                          readOnly: true
                          type: array
                          items:
                            type: object
                            properties:
                              name: { type: string }
                              from: { type: string }
                              to: { type: string }
                            required: [ name, to ]
                        rebootReasons:
                          readOnly: true
                          type: array
                          items: { type: string }
                        ifRebootHangs: { type: string }
                        guests:
                          readOnly: true
                          type: array
                          items:
                            type: object
                            properties:
                              guest: { type: string }
                              name: { type: string }
                              way:
                                type: string
                                enum: [ ha, migrate, shut-down, with-host, stay, blocked ]
                              target: { type: string }
                              sentence: { type: string }
                            required: [ guest, name, way, sentence ]
                        steps:
                          readOnly: true
                          type: array
                          items:
                            type: object
                            properties:
                              atMs: { type: number }
                              step:
                                type: string
                                enum: [ pending, checking, entering-maintenance, draining, upgrading, rebooting, booting, starting-guests, leaving-maintenance, returning-guests, observing, finished ]
                              what: { type: string }
                            required: [ atMs, step, what ]
                        takesMs: { type: number }
                        objections:
                          readOnly: true
                          type: array
                          items:
                            type: object
                            properties:
                              code: { type: string }
                              sentence: { type: string }
                              lasting: { description: a run does not wait for it to pass, type: boolean }
                            required: [ code, sentence ]
                        warnings:
                          readOnly: true
                          type: array
                          items: { type: string }
                      required: [ host, canary, runsWatchdog, rebootReasons, guests, steps, takesMs, objections, warnings ]
                required: [ securityOnly, startsInMs, takesMs, objections, hosts ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/updates/run:
    post:
      tags: [ updates ]
      operationId: runUpdate
      description: |-
        Starts a rolling update.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                only:
                  description: "default: every host"
                  minItems: 1
                  maxItems: 1000
                  type: array
                  items: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                securityOnly: { description: "default: as configured", type: boolean }
                now: { description: do not wait for a window, type: boolean }
                by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
              required: [ by ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/updates/pause:
    post:
      tags: [ updates ]
      operationId: pauseUpdate
      description: |-
        Pauses the update. A migration, upgrade or reboot that has begun will finish.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
              required: [ by ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/updates/resume:
    post:
      tags: [ updates ]
      operationId: resumeUpdate
      description: |-
        Continues an update that is paused or has stopped.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
                now: { description: do not wait for a window, type: boolean }
              required: [ by ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/updates/abort:
    post:
      tags: [ updates ]
      operationId: abortUpdate
      description: |-
        Puts the current host back into service and ends the update.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
                force: { description: "end at once, and undo nothing", type: boolean }
              required: [ by ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/inventory:
    get:
      tags: [ inventory ]
      operationId: inventory
      description: |-
        The guests as Ansible hosts, in the order in which they are patched.

        Socket only.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  hosts:
                    type: array
                    items:
                      type: object
                      properties:
                        name: { type: string }
                        groups:
                          type: array
                          items: { type: string }
                        vars:
                          type: object
                          propertyNames: { type: string }
                          additionalProperties: {}
                      required: [ name, groups, vars ]
                required: [ hosts ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/patching:
    get:
      tags: [ patching ]
      operationId: patching
      description: The last runs of guest patching, newest first.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  runs:
                    type: array
                    items:
                      type: object
                      properties:
                        id: { type: string }
                        playbook: { type: string }
                        state:
                          type: string
                          enum: [ running, succeeded, failed ]
                        started: { $ref: "#/components/schemas/Past" }
                        reported: { description: "the last report; of a finished run, its end", $ref: "#/components/schemas/Past" }
                        sentence: { type: string }
                        guests:
                          type: array
                          items:
                            type: object
                            properties:
                              name: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                              state:
                                type: string
                                enum: [ waiting, running, updated, unchanged, failed, rolled-back, unknown, skipped ]
                              step: { description: "the task that runs, or the one that failed", type: string, minLength: 1, maxLength: 200, pattern: "^\\P{Cc}*$" }
                              error: { type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$" }
                              packages: { description: how many were due, type: integer, minimum: 0 }
                              held: { description: packages that apt held back, type: integer, minimum: 0 }
                              reboot:
                                type: string
                                enum: [ done, due ]
                              wayBack: { description: how to undo the change, type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$" }
                              skipped: { description: why it cannot be patched, type: string, minLength: 1, maxLength: 200, pattern: "^\\P{Cc}*$" }
                            required: [ name, state ]
                      required: [ id, state, started, reported, sentence, guests ]
                required: [ runs ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/patching/reports:
    post:
      tags: [ patching ]
      operationId: reportPatching
      description: |-
        Takes the progress of an Ansible run. The end of a run sends its summary, once.

        Socket only.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                run: { type: string, pattern: "^[\\w-]{1,64}$" }
                playbook: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                guests:
                  default: []
                  description: those that have changed
                  type: array
                  items:
                    type: object
                    properties:
                      name: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                      state:
                        type: string
                        enum: [ waiting, running, updated, unchanged, failed, rolled-back, unknown, skipped ]
                      step: { description: "the task that runs, or the one that failed", type: string, minLength: 1, maxLength: 200, pattern: "^\\P{Cc}*$" }
                      error: { type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$" }
                      packages: { description: how many were due, type: integer, minimum: 0 }
                      held: { description: packages that apt held back, type: integer, minimum: 0 }
                      reboot:
                        type: string
                        enum: [ done, due ]
                      wayBack: { description: how to undo the change, type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$" }
                      skipped: { description: why it cannot be patched, type: string, minLength: 1, maxLength: 200, pattern: "^\\P{Cc}*$" }
                    required: [ name, state ]
                    additionalProperties: false
                ended: { type: boolean }
                error: { description: why the run ended before its playbook did, type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$" }
              required: [ run ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  sentence: { type: string }
                required: [ ok, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  sentence: { type: string }
                required: [ ok, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/patching/restore-points:
    post:
      tags: [ patching ]
      operationId: restorePoint
      description: |-
        Takes a snapshot of a guest or finds a verified backup (`protect`), rolls the guest back, or removes those snapshots (`release`). Answers when the Proxmox task has ended.

        Socket only.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              oneOf:
                - type: object
                  properties:
                    action: { type: string, const: protect }
                    cluster: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                    vmid: { type: integer, minimum: 100 }
                    maxBackupAgeMs: { type: integer, minimum: 1000, maximum: 31622400000 }
                  required: [ action, vmid, maxBackupAgeMs ]
                  additionalProperties: false
                - type: object
                  properties:
                    action: { type: string, const: roll-back }
                    cluster: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                    vmid: { type: integer, minimum: 100 }
                    snapshot: { type: string, minLength: 1, maxLength: 40, pattern: "^\\P{Cc}*$" }
                  required: [ action, vmid, snapshot ]
                  additionalProperties: false
                - type: object
                  properties:
                    action: { type: string, const: release }
                    cluster: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                    vmid: { type: integer, minimum: 100 }
                  required: [ action, vmid ]
                  additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  sentence: { type: string }
                  snapshot: { type: string }
                  wayBack: { type: string }
                  rollsBack: { description: it may be rolled back automatically, type: boolean }
                  runsWatchdog: { type: boolean }
                required: [ ok, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  sentence: { type: string }
                  snapshot: { type: string }
                  wayBack: { type: string }
                  rollsBack: { description: it may be rolled back automatically, type: boolean }
                  runsWatchdog: { type: boolean }
                required: [ ok, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/ups:
    get:
      tags: [ ups ]
      operationId: ups
      description: |-
        UPSes, the current power failure with every step of its plan, and past ones.

        These fields also appear under their former names: `outage.stage` as `phase`, `ended[].stage` as `phase`.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  configured: { type: boolean }
                  units:
                    type: array
                    items:
                      type: object
                      properties:
                        name: { type: string }
                        supply:
                          type: string
                          enum: [ mains, battery, unknown ]
                        since: { description: since when it is that, $ref: "#/components/schemas/Past" }
                        heard: { type: boolean, description: whether it responded recently }
                        why: { description: why it is not responding, type: string }
                        status:
                          type: array
                          items: { type: string }
                          description: "as NUT reports it: OL, OB, LB ..."
                        chargePercent: { type: number }
                        runtimeMs: { type: number }
                        loadPercent: { type: number }
                        watts: { type: number }
                        forcedShutdown:
                          type: string
                          enum: [ none, latched, ordered ]
                      required: [ name, supply, heard, status, forcedShutdown ]
                  outage:
                    description: the current power failure
                    type: object
                    properties:
                      id: { type: string }
                      started: { type: string, format: date-time, description: "a point in time, UTC" }
                      ended: { type: string, format: date-time, description: "a point in time, UTC" }
                      stage:
                        type: string
                        enum: [ on-battery, returning, over ]
                        description: of the power failure as a whole
                      dryRun: { type: boolean }
                      stages:
                        type: array
                        items:
                          type: object
                          properties:
                            name: { type: string }
                            postponedTo: { description: "when it begins, if an operator has postponed it", $ref: "#/components/schemas/Future" }
                            begun: { $ref: "#/components/schemas/Past" }
                            why: { type: string }
                            committed: { type: boolean, description: from here on it is finished whatever mains does }
                            finished: { $ref: "#/components/schemas/Past" }
                            waits: { description: why it waits for the last one, type: string }
                          required: [ name, committed ]
                        description: of the shutdown plan
                      hosts:
                        type: array
                        items:
                          type: object
                          properties:
                            host: { type: string }
                            step: { type: string }
                            since: { $ref: "#/components/schemas/Past" }
                            error: { type: string }
                          required: [ host, step, since ]
                      guests:
                        type: array
                        items:
                          type: object
                          properties:
                            guest: { type: string }
                            name: { type: string }
                            node: { type: string }
                            step: { type: string }
                          required: [ guest, name, node, step ]
                      clusters:
                        type: array
                        items:
                          type: object
                          properties:
                            cluster: { type: string }
                            ha: { type: string }
                            ceph: { type: string }
                          required: [ cluster, ha, ceph ]
                      report: { description: once it is over, type: string }
                      story:
                        type: array
                        items:
                          type: object
                          properties:
                            at: { type: string, format: date-time, description: "a point in time, UTC" }
                            sentence: { type: string }
                          required: [ at, sentence ]
                    required: [ id, started, stage, dryRun, stages, hosts, guests, clusters, story ]
                  ended:
                    type: array
                    items:
                      type: object
                      properties:
                        id: { type: string }
                        started: { type: string, format: date-time, description: "a point in time, UTC" }
                        ended: { type: string, format: date-time, description: "a point in time, UTC" }
                        stage:
                          type: string
                          enum: [ on-battery, returning, over ]
                          description: of the power failure as a whole
                        dryRun: { type: boolean }
                        stages:
                          type: array
                          items:
                            type: object
                            properties:
                              name: { type: string }
                              postponedTo: { description: "when it begins, if an operator has postponed it", $ref: "#/components/schemas/Future" }
                              begun: { $ref: "#/components/schemas/Past" }
                              why: { type: string }
                              committed: { type: boolean, description: from here on it is finished whatever mains does }
                              finished: { $ref: "#/components/schemas/Past" }
                              waits: { description: why it waits for the last one, type: string }
                            required: [ name, committed ]
                          description: of the shutdown plan
                        hosts:
                          type: array
                          items:
                            type: object
                            properties:
                              host: { type: string }
                              step: { type: string }
                              since: { $ref: "#/components/schemas/Past" }
                              error: { type: string }
                            required: [ host, step, since ]
                        guests:
                          type: array
                          items:
                            type: object
                            properties:
                              guest: { type: string }
                              name: { type: string }
                              node: { type: string }
                              step: { type: string }
                            required: [ guest, name, node, step ]
                        clusters:
                          type: array
                          items:
                            type: object
                            properties:
                              cluster: { type: string }
                              ha: { type: string }
                              ceph: { type: string }
                            required: [ cluster, ha, ceph ]
                        report: { description: once it is over, type: string }
                        story:
                          type: array
                          items:
                            type: object
                            properties:
                              at: { type: string, format: date-time, description: "a point in time, UTC" }
                              sentence: { type: string }
                            required: [ at, sentence ]
                      required: [ id, started, stage, dryRun, stages, hosts, guests, clusters, story ]
                    description: those that are over, the newest first
                required: [ configured, units, ended ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/ups/look:
    post:
      tags: [ ups ]
      operationId: lookAtUps
      description: |-
        Polls every UPS now, for example after upsmon saw a change. Only the readings count, not the call.

        On the port: operators only.
      security:
        - token: [ operator ]
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                required: [ ok ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/ups/rehearse:
    post:
      tags: [ ups ]
      operationId: rehearseUps
      description: |-
        Asks each UPS, API, shell and power device whether its part of the plan could be done, and does nothing.

        On the port: operators only.
      security:
        - token: [ operator ]
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  parts:
                    type: array
                    items:
                      type: object
                      properties:
                        about: { type: string, description: "the UPS, cluster or host" }
                        result:
                          type: string
                          enum: [ ok, hint, failed ]
                        sentence: { type: string }
                      required: [ about, result, sentence ]
                required: [ parts ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/ups/commands:
    get:
      tags: [ ups ]
      operationId: upsCommands
      description: |-
        The instant commands of a UPS.

        On the port: with a login, or from this machine.
      parameters:
        - name: ups
          in: query
          required: true
          schema: { type: string, minLength: 1 }
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  commands:
                    type: array
                    items: { type: string }
                required: [ ok, code, sentence, commands ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  commands:
                    type: array
                    items: { type: string }
                required: [ ok, code, sentence, commands ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/ups/command:
    post:
      tags: [ ups ]
      operationId: upsCommand
      description: |-
        Runs a command on a UPS, such as a test of its battery, and waits until its driver has accepted it.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                ups: { type: string, minLength: 1 }
                command: { type: string, pattern: "^[\\w.-]{1,128}$" }
              required: [ ups, command ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/ups/set:
    post:
      tags: [ ups ]
      operationId: upsSet
      description: |-
        Sets a variable of a UPS, and waits until its driver has accepted it.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                ups: { type: string, minLength: 1 }
                variable: { type: string, pattern: "^[\\w.-]{1,128}$" }
                value: { type: string, maxLength: 256 }
              required: [ ups, variable, value ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/ups/fsd:
    post:
      tags: [ ups ]
      operationId: upsForce
      description: |-
        Sets FSD at upsd as the primary of a UPS: everybody who watches it shuts down now, mains or not.

        On the port: operators only.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                ups: { type: string, minLength: 1 }
              required: [ ups ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused, and `ok` is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/session:
    get:
      tags: [ session ]
      operationId: session
      description: |-
        Who is calling, what they may do, and the ways to log in. Open to everybody.

        Port only.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Session" }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/session/login:
    post:
      tags: [ session ]
      operationId: login
      description: |-
        Logs in with a password and sets the session cookie. The body must be sent as `application/json`.

        Port only.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                name: { type: string, maxLength: 256 }
                password: { type: string, maxLength: 1024 }
              required: [ name, password ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Session" }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/session/logout:
    post:
      tags: [ session ]
      operationId: logout
      description: |-
        Ends the session.

        Port only.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/Session" }
        default: { $ref: "#/components/responses/Error" }
  /hooks/alertmanager:
    post:
      tags: [ hooks ]
      operationId: alertmanagerHook
      description: |-
        The webhook of an Alertmanager, version 4. Each alert is looked at by itself; unknown fields are kept.

        Port only, and only if the configuration enables it. It never redirects, and 200 means that what it received is on disk. See docs/hooks.md.
      security:
        - hookToken: []
        - hookLogin: []
        - hookQuery: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties: {}
              additionalProperties: {}
      responses:
        "200":
          description: Accepted.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/HookAnswer" }
        default: { $ref: "#/components/responses/Error" }
  /hooks/proxmox:
    post:
      tags: [ hooks ]
      operationId: proxmoxHook
      description: |-
        The webhook target of Proxmox notifications, with the template of docs/hooks.md.

        Port only, and only if the configuration enables it. It never redirects, and 200 means that what it received is on disk. See docs/hooks.md.
      security:
        - hookToken: []
        - hookLogin: []
        - hookQuery: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties: {}
              additionalProperties: {}
      responses:
        "200":
          description: Accepted.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/HookAnswer" }
        default: { $ref: "#/components/responses/Error" }
  /hooks/generic:
    post:
      tags: [ hooks ]
      operationId: genericHook
      description: |-
        One alert of a script or a program, in the watchdog’s own format. What does not fit is named in the answer, and the alert is accepted anyway where it has a name.

        Port only, and only if the configuration enables it. It never redirects, and 200 means that what it received is on disk. See docs/hooks.md.
      security:
        - hookToken: []
        - hookLogin: []
        - hookQuery: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                status:
                  default: notice
                  description: "`notice` is sent once; `firing` lasts until the same alert comes as `resolved`"
                  type: string
                  enum: [ firing, resolved, notice ]
                title: { description: "its name, where `labels` has no `alertname`", type: string, minLength: 1, maxLength: 255 }
                labels:
                  description: "texts by name: they make it this alert and no other, and route it"
                  type: object
                  propertyNames: { type: string, minLength: 1 }
                  additionalProperties: { type: string }
                severity: { description: "`info`, `warning`, `critical`, `emergency`, or a usual word for one of them. Default: `warning`", type: string }
                summary: { description: "one line for people. Default: the title", type: string }
                description: { type: string }
                annotations:
                  description: further texts, which are kept
                  type: object
                  propertyNames: { type: string, minLength: 1 }
                  additionalProperties: { type: string }
                runbookUrl: { type: string, maxLength: 2048, format: uri }
                link: { description: a page about it, type: string, maxLength: 2048, format: uri }
                startsAt: { description: "Default: now", type: string, format: date-time }
                endsAt: { description: "only with `resolved`. Default: now", type: string, format: date-time }
              additionalProperties: false
      responses:
        "200":
          description: Accepted.
          content:
            application/json:
              schema: { $ref: "#/components/schemas/HookAnswer" }
        default: { $ref: "#/components/responses/Error" }
  /heartbeats/{name}:
    post:
      tags: [ heartbeats ]
      operationId: heartbeatsHook
      description: |-
        A sign of life of somebody who is expected under this name. A body is optional, and one that is not understood is a sign of life, too.

        Port only, and only if the configuration enables it. It never redirects, and 200 means that what it received is on disk. See docs/hooks.md.
      security:
        - hookToken: []
        - hookLogin: []
        - hookQuery: []
      parameters:
        - name: name
          in: path
          required: true
          schema: { type: string }
      requestBody:
        required: false
        content:
          application/json:
            schema:
              type: object
              properties:
                status:
                  default: ok
                  description: "`ok` and `well` are the same"
                  type: string
                  enum: [ ok, well, ill ]
                reasons:
                  default: []
                  description: why it is unhealthy
                  maxItems: 100
                  type: array
                  items: { type: string, maxLength: 2000 }
                sender: { description: "who says it, for people", type: string, maxLength: 255 }
      responses:
        "200":
          description: Accepted.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
    get:
      tags: [ heartbeats ]
      operationId: heartbeatsHookByGet
      description: |-
        A sign of life of somebody who is expected under this name. A body is optional, and one that is not understood is a sign of life, too.

        Port only, and only if the configuration enables it. It never redirects, and 200 means that what it received is on disk. See docs/hooks.md.
      security:
        - hookToken: []
        - hookLogin: []
        - hookQuery: []
      parameters:
        - name: name
          in: path
          required: true
          schema: { type: string }
      responses:
        "200":
          description: Accepted.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /relay/states:
    post:
      tags: [ relay ]
      operationId: relayHook
      description: |-
        For the other relay, with the token that both share: where events stand here.

        Port only, and only if the configuration enables it. It never redirects, and 200 means that what it received is on disk. See docs/hooks.md.
      security:
        - hookToken: []
        - hookLogin: []
        - hookQuery: []
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                keys:
                  maxItems: 1000
                  type: array
                  items: { type: string, minLength: 1, maxLength: 512 }
                  description: keys of events
              required: [ keys ]
      responses:
        "200":
          description: Accepted.
          content:
            application/json:
              schema:
                type: object
                properties:
                  states:
                    type: object
                    propertyNames: { type: string }
                    additionalProperties:
                      type: string
                      enum: [ delivered, held, unknown ]
                    description: "by key: whether any channel has it, it waits here, or nothing is known of it"
                required: [ states ]
        default: { $ref: "#/components/responses/Error" }
  /metrics:
    get:
      tags: [ metrics ]
      operationId: metrics
      description: Metrics for Prometheus. See docs/metrics.md.
      responses:
        "200":
          description: Metrics in the text format of Prometheus.
          content:
            text/plain: {}
        default: { $ref: "#/components/responses/Error" }
  /pve:
    get:
      tags: [ pve ]
      operationId: pveMetrics
      description: The clusters under the metric names of prometheus-pve-exporter. See docs/prometheus-setup.md.
      parameters:
        - name: target
          in: query
          required: false
          description: a cluster or a node; required if there are several clusters
          schema: { type: string }
        - name: cluster
          in: query
          required: false
          description: "`0` or `false` omits the metrics of the cluster"
          schema: { type: string }
        - name: node
          in: query
          required: false
          description: "`0` or `false` omits the metrics of the node"
          schema: { type: string }
      responses:
        "200":
          description: Metrics in the text format of Prometheus.
          content:
            text/plain: {}
        4XX: { description: "The target is missing or unknown, or a login is required." }
        default: { $ref: "#/components/responses/Error" }
  /healthz:
    get:
      tags: [ healthz ]
      operationId: healthz
      description: |-
        A health check for load balancers and Kubernetes. If `http.read` is `login`, a caller without a login gets only `live` and `ready`.

        These fields also appear under their former names: `proved.healthy` as `well`.
      responses:
        "200":
          description: The loop is running and the state can be written.
          content:
            application/json:
              schema:
                anyOf:
                  - { $ref: "#/components/schemas/Health" }
                  - type: object
                    properties:
                      live: { type: boolean }
                      ready: { type: boolean }
                    required: [ live, ready ]
        "503":
          description: The body has the reasons.
          content:
            application/json:
              schema:
                anyOf:
                  - { $ref: "#/components/schemas/Health" }
                  - type: object
                    properties:
                      live: { type: boolean }
                      ready: { type: boolean }
                    required: [ live, ready ]
        default: { $ref: "#/components/responses/Error" }
  /readyz:
    get:
      tags: [ readyz ]
      operationId: readyz
      description: |-
        A health check for load balancers and Kubernetes. If `http.read` is `login`, a caller without a login gets only `live` and `ready`.

        These fields also appear under their former names: `proved.healthy` as `well`.
      responses:
        "200":
          description: The loop is running, the state can be written, and the first round has finished.
          content:
            application/json:
              schema:
                anyOf:
                  - { $ref: "#/components/schemas/Health" }
                  - type: object
                    properties:
                      live: { type: boolean }
                      ready: { type: boolean }
                    required: [ live, ready ]
        "503":
          description: The body has the reasons.
          content:
            application/json:
              schema:
                anyOf:
                  - { $ref: "#/components/schemas/Health" }
                  - type: object
                    properties:
                      live: { type: boolean }
                      ready: { type: boolean }
                    required: [ live, ready ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/session/openid:
    get:
      tags: [ session ]
      operationId: startOpenId
      description: Starts a login with OpenID Connect in a browser. Port only.
      parameters:
        - name: to
          in: query
          required: false
          description: the part of the page to return to, such as `#/alerts/7`
          schema: { type: string }
      responses:
        "302": { description: The browser is redirected. }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/session/openid/callback:
    get:
      tags: [ session ]
      operationId: finishOpenId
      description: The identity provider sends the browser back to this address. Port only.
      responses:
        "302": { description: The browser is redirected. }
        default: { $ref: "#/components/responses/Error" }
components:
  securitySchemes:
    token: { type: http, scheme: bearer, description: An API token from `proxmox-watchdog tokens add`. }
    hookToken: { type: http, scheme: bearer, description: The token that the configuration sets for the hook. }
    hookLogin: { type: http, scheme: basic }
    hookQuery: { type: apiKey, in: query, name: token }
  responses:
    Error:
      description: |-
        The call failed.

        | code | status | meaning |
        |---|---|---|
        | `bad-request` | 400 | The request does not fit its schema; the sentence says where. |
        | `unauthorized` | 401 | The token or the password is missing or wrong. |
        | `forbidden` | 403 | The login may only read, the CSRF token is wrong, or the call came from another site. |
        | `not-found` | 404 | There is nothing at this address, or not on this side of the API. |
        | `no-such-host` | 404 | No host of this name is watched. |
        | `no-such-alert` | 404 | There is no alert with this number. |
        | `no-such-cluster` | 404 | No Proxmox cluster of this name is configured. |
        | `no-such-target` | 404 | The cluster has no node, guest or storage of this name. |
        | `no-such-node` | 404 | No node of this name was seen in a Proxmox cluster, or several were. |
        | `no-such-boot` | 404 | Fewer reboots of this node are known. |
        | `method-not-allowed` | 405 | Not with this method; see the Allow header. A backup is accepted only on the socket. |
        | `too-large` | 413 | The body of the request is too large; the sentence says how large it was and may be. |
        | `too-many-streams` | 429 | More event streams are open than are allowed. |
        | `too-many-logins` | 429 | Too many logins have failed or are waiting; see the Retry-After header. |
        | `refused` | 409 | The watchdog refused the request; the sentence says why. |
        | `unavailable` | 503 | What was asked for is not available now; the sentence says why. |
        | `internal` | 500 | Internal error; the watchdog’s log has the details. |
      content:
        application/json:
          schema: { $ref: "#/components/schemas/Error" }
  schemas:
    Host:
      type: object
      properties:
        name: { type: string }
        address: { type: string }
        cluster: { type: string }
        verdict:
          type: string
          enum: [ up, wedged, down, unknown ]
        since: { $ref: "#/components/schemas/Past" }
        failures: { type: integer, description: rounds in a row without a reply }
        failureThreshold: { type: integer }
        lastLife: { $ref: "#/components/schemas/Past" }
        probes:
          type: array
          items: { $ref: "#/components/schemas/Probe" }
        outage:
          type: object
          properties:
            id: { type: string }
            started: { $ref: "#/components/schemas/Past" }
            cycles: { type: integer }
            wouldCycles: { type: integer, description: cycles that dry-run only reported }
            recovered: { $ref: "#/components/schemas/Past" }
          required: [ id, started, cycles, wouldCycles ]
        maxCycles: { type: integer, description: the limit of power cycles in one outage }
        cyclesInDay: { type: integer, description: power cycles in the last 24 hours }
        lockout:
          type: object
          properties:
            since: { $ref: "#/components/schemas/Past" }
            sentence: { type: string }
          required: [ since, sentence ]
        bootGraceUntil: { $ref: "#/components/schemas/Future" }
        mapping:
          type: object
          properties:
            verified: { $ref: "#/components/schemas/Past" }
            proven:
              description: outlets that fed it in a verified cycle or a recovery
              type: array
              items: { type: string }
            verifying: { description: a supervised cycle waits until then for the host to answer, $ref: "#/components/schemas/Future" }
            suspect:
              type: object
              properties:
                since: { $ref: "#/components/schemas/Past" }
                sentence: { type: string }
              required: [ since, sentence ]
            doubts:
              description: what its devices say against its configured outlets
              type: array
              items: { $ref: "#/components/schemas/Refusal" }
        runsHere: { type: boolean }
        watchedOnly: { type: boolean, description: it has no power device }
        outlets:
          type: array
          items: { $ref: "#/components/schemas/Outlet" }
        holds:
          type: array
          items: { $ref: "#/components/schemas/Refusal" }
          description: the guards that hold now
        heldSince: { $ref: "#/components/schemas/Past" }
        next:
          description: missing for a healthy host with nothing pending
          type: object
          properties:
            sentence: { type: string }
            due: { $ref: "#/components/schemas/Future" }
          required: [ sentence ]
      required: [ name, address, cluster, verdict, failures, failureThreshold, probes, maxCycles, cyclesInDay, mapping, runsHere, watchedOnly, outlets, holds ]
    Probe:
      type: object
      properties:
        name: { type: string }
        proves:
          type: string
          enum: [ kernel, userland, none ]
          description: what a reply proves to be alive
        says:
          type: string
          enum: [ life, silence, probe-broken ]
        detail: { type: string }
        noSuchName: { description: its address is a name that does not resolve, type: boolean }
        asked: { $ref: "#/components/schemas/Past" }
        durationMs: { type: number }
      required: [ name, proves ]
    Refusal:
      type: object
      properties:
        code: { type: string }
        sentence: { type: string }
      required: [ code, sentence ]
    Outlet:
      type: object
      properties:
        device: { type: string }
        outlet: { type: string, description: "as configured: a number or name for a strip, empty for a BMC" }
        label: { description: from the configuration, type: string }
        alias: { description: what the device calls it, type: string }
        host: { description: the host that it feeds, type: string }
        cluster: { type: string }
        level: { description: "among the devices of its host: 0 is the first choice, 1 its fallback", type: integer }
        state:
          type: string
          enum: [ on, off, unknown ]
        watts: { type: number }
        maxWatts: { description: its configured limit, type: number }
        overLimit: { type: boolean }
        protected: { type: boolean, description: never switched but by hand with --protected }
        read: { description: when it was last read, $ref: "#/components/schemas/Past" }
        offByUs: { type: boolean, description: the watchdog turned it off and must turn it on again }
        deviceTimer: { description: when a timer inside the device turns it on, $ref: "#/components/schemas/Future" }
        offByPersonSince: { $ref: "#/components/schemas/Past" }
        tripped: { description: why the protection of its device has turned it off, type: string }
        offOnPurpose:
          type: object
          properties:
            by: { type: string }
            since: { $ref: "#/components/schemas/Past" }
          required: [ by, since ]
      required: [ device, outlet, state, overLimit, protected, offByUs ]
    Device:
      type: object
      properties:
        name: { type: string }
        driver: { type: string }
        reachable:
          description: null until it was tried
          type: [ boolean, "null" ]
        since: { $ref: "#/components/schemas/Past" }
        failures: { type: integer, description: failed checks in a row }
        identityOk: { description: whether it is the device that was pinned, type: boolean }
        pinned:
          type: object
          properties:
            deviceId: { type: string }
            model: { type: string }
            since: { $ref: "#/components/schemas/Past" }
          required: [ deviceId, model, since ]
        lastError: { $ref: "#/components/schemas/Problem" }
        faults:
          description: why outlets that feed hosts cannot be relied on
          type: array
          items: { $ref: "#/components/schemas/Problem" }
      required: [ name, driver, reachable, failures ]
    Reference:
      type: object
      properties:
        name: { type: string }
        address: { type: string }
        answers:
          description: null until it was asked
          type: [ boolean, "null" ]
        probes:
          type: array
          items: { $ref: "#/components/schemas/Probe" }
      required: [ name, address, answers, probes ]
    PowerOperation:
      type: object
      properties:
        id: { type: string }
        target: { type: string, description: "a host, or outlet:DEVICE/OUTLET" }
        kind:
          type: string
          enum: [ cycle, off, on ]
        purpose: { type: string }
        reason: { type: string }
        barrier:
          type: string
          enum: [ checking, all-off, holding, all-on, stuck ]
        level: { type: integer, description: "0 is the first choice of power devices, 1 its fallback" }
        basis:
          type: array
          items: { type: string }
          description: the evidence that decided
        created: { $ref: "#/components/schemas/Past" }
        holdMs: { type: number }
        holdEnds: { $ref: "#/components/schemas/Future" }
        mustBeOnBy: { $ref: "#/components/schemas/Future" }
        aborted: { $ref: "#/components/schemas/Problem" }
        verifiesMapping: { type: boolean }
        legs:
          type: array
          items: { $ref: "#/components/schemas/Leg" }
      required: [ id, target, kind, purpose, reason, barrier, level, basis, created, holdMs, verifiesMapping, legs ]
    Leg:
      type: object
      properties:
        device: { type: string }
        outlet: { type: string }
        step:
          type: string
          enum: [ planned, arming, turning-off, off, turning-on, settling, on ]
        attempts: { type: integer, description: tries of the present step }
        state:
          description: as last read
          type: string
          enum: [ on, off, unknown ]
        watts: { type: number }
        owesOn: { type: boolean, description: "the watchdog turned it off, and it is not yet verified on" }
        deviceTimer: { $ref: "#/components/schemas/Future" }
        lastError: { $ref: "#/components/schemas/Problem" }
      required: [ device, outlet, step, attempts, owesOn ]
    PowerRequest:
      type: object
      properties:
        id: { type: string }
        target: { type: string, description: "a host, outlet:DEVICE/OUTLET, or * for every host" }
        purpose: { type: string }
        by: { type: string }
        reason: { type: string }
        goal:
          type: string
          enum: [ on, off, cycle, hands-off ]
        blocks:
          type: array
          items: { type: string }
        made: { $ref: "#/components/schemas/Past" }
        ends: { description: missing where only its owner ends it, $ref: "#/components/schemas/Future" }
        renewed: { type: boolean, description: it ends unless its owner renews it }
      required: [ id, target, purpose, by, reason, goal, blocks, made, renewed ]
    Event:
      type: object
      properties:
        id: { description: grows with each event; missing where the state could not be written, type: integer }
        at: { type: string, format: date-time, description: "a point in time, UTC" }
        code: { type: string, description: stable; all of them are in docs/codes.md }
        severity:
          type: string
          enum: [ debug, info, warning, critical ]
        sentence: { type: string }
        host: { type: string }
        device: { type: string }
        outlet: { type: string }
        operation: { description: the ID of the power operation that it belongs to, type: string }
        guards:
          description: codes of the guards that refused
          type: array
          items: { type: string }
      required: [ at, code, severity, sentence ]
    Health:
      type: object
      properties:
        live: { type: boolean, description: the loop is running and the state can be written }
        ready: { type: boolean, description: the first round has also finished }
        reasons:
          type: array
          items: { type: string }
          description: a sentence for each thing that is wrong
        loopLagMs: { type: number, description: how late the last round started }
        lastRound: { $ref: "#/components/schemas/Past" }
        rounds: { type: integer, description: rounds since the process started }
        lateRounds: { type: integer, description: rounds that started late or were lost }
        storeWritable: { type: boolean }
        proved:
          description: whether everything was seen to work, as reported in heartbeats
          type: object
          properties:
            healthy: { type: boolean }
            reasons:
              type: array
              items: { type: string }
              description: why not
          required: [ healthy, reasons ]
        alerting: { description: the health of alerting, $ref: "#/components/schemas/AlertingBrief" }
      required: [ live, ready, reasons, loopLagMs, rounds, lateRounds, storeWritable ]
    HookAnswer:
      type: object
      properties:
        accepted: { type: integer, description: alerts that were stored }
        rejected: { type: integer, description: "alerts of the same payload that could not be understood, and are passed on as text" }
        reasons:
          type: array
          items: { type: string }
          description: what was wrong, also in what was accepted anyway
      required: [ accepted, rejected, reasons ]
    Alert:
      type: object
      properties:
        id: { type: integer, description: "its number, which `alerts show` and `alerts ack` take" }
        status:
          type: string
          enum: [ firing, resolved, notice ]
          description: "`notice`: it happened and is over"
        severity:
          type: string
          enum: [ info, warning, critical, emergency ]
        name: { type: string, description: its label `alertname` }
        summary: { type: string, description: one line for people }
        source:
          type: string
          enum: [ own, alertmanager, proxmox, generic, deadman, drill, test ]
          description: "who decided it: `own` is the watchdog itself"
        fingerprint: { type: string, description: "over its labels, as Prometheus computes it" }
        labels:
          type: object
          propertyNames: { type: string }
          additionalProperties: { type: string }
        annotations:
          type: object
          propertyNames: { type: string }
          additionalProperties: { type: string }
        link: { description: a page about it, type: string }
        started: { $ref: "#/components/schemas/Past" }
        ended: { $ref: "#/components/schemas/Past" }
        updated: { description: when it was last heard of, $ref: "#/components/schemas/Past" }
        notified: { type: boolean, description: whether a notification about it was ever queued }
        acknowledged:
          type: object
          properties:
            by: { type: string }
            since: { $ref: "#/components/schemas/Past" }
            comment: { type: string }
          required: [ by, since, comment ]
        muted:
          description: nobody is notified, because of the silence or inhibiting alert with this ID
          type: object
          properties:
            by:
              type: string
              enum: [ silence, inhibition ]
            id: { type: integer }
            since: { $ref: "#/components/schemas/Past" }
          required: [ by, id, since ]
        reminder: { description: "when the next reminder is sent, if it is still firing", $ref: "#/components/schemas/Future" }
      required: [ id, status, severity, name, summary, source, fingerprint, labels, annotations, started, updated, notified ]
    Delivery:
      type: object
      properties:
        id: { type: integer }
        channel: { type: string }
        receiver: { type: string }
        step: { type: integer, description: of the receiver’s chain; 0 is the first }
        severity:
          type: string
          enum: [ info, warning, critical, emergency ]
        state:
          type: string
          enum: [ queued, sending, delivered, merged, dropped, dead ]
          description: "`merged`: an earlier message of the channel said it, too. `dropped`: the other relay delivered it, or nobody needs it any more. `dead`: refused permanently, or expired"
        created: { $ref: "#/components/schemas/Past" }
        due: { description: "the next try, while it is queued", $ref: "#/components/schemas/Future" }
        expires: { description: "when it is given up, while it is queued", $ref: "#/components/schemas/Future" }
        attempts: { type: integer }
        plain: { type: boolean, description: the channel refused the rich form }
        digest: { type: boolean }
        delivered: { $ref: "#/components/schemas/Past" }
        lastError: { $ref: "#/components/schemas/Problem" }
      required: [ id, channel, receiver, step, severity, state, created, attempts, plain, digest ]
    Silence:
      type: object
      properties:
        id: { type: integer }
        matchers:
          type: array
          items: { type: string }
          description: all of them must match
        started: { $ref: "#/components/schemas/Past" }
        ends: { $ref: "#/components/schemas/Future" }
        by: { type: string }
        comment: { type: string }
      required: [ id, matchers, started, ends, by, comment ]
    NotificationChannel:
      type: object
      properties:
        name: { type: string }
        type: { type: string }
        local: { type: boolean, description: it works without the site’s uplink }
        failing:
          type: object
          properties:
            since: { $ref: "#/components/schemas/Past" }
            error: { $ref: "#/components/schemas/Problem" }
          required: [ since ]
        queued: { type: integer, description: messages that wait for it }
        oldestQueued: { $ref: "#/components/schemas/Past" }
        dead: { type: integer, description: messages that were given up }
        lastDelivered: { $ref: "#/components/schemas/Past" }
        delivered: { type: integer, description: since the process started }
        failures:
          type: object
          propertyNames: { type: string }
          additionalProperties: { type: integer }
          description: tries that failed since the process started, by code
        servers:
          description: "of a channel whose servers all have to be notified; `away`: the last call to it failed"
          type: array
          items:
            type: object
            properties:
              name: { type: string }
              away:
                type: object
                properties:
                  since: { $ref: "#/components/schemas/Past" }
                  error: { $ref: "#/components/schemas/Problem" }
                required: [ since ]
            required: [ name ]
      required: [ name, type, local, queued, dead, delivered, failures ]
    Drill:
      type: object
      properties:
        started: { $ref: "#/components/schemas/Past" }
        ok: { type: boolean }
        legs:
          type: array
          items: { $ref: "#/components/schemas/DrillLeg" }
      required: [ started, ok, legs ]
    DrillLeg:
      type: object
      properties:
        channel: { type: string }
        ok: { type: boolean }
        proof:
          description: "`accepted`: the channel confirmed it. `read-back`: found in the channel. `returned`: Alertmanager brought it back"
          type: string
          enum: [ accepted, read-back, returned ]
        latencyMs: { type: number }
        sentence: { type: string }
      required: [ channel, ok, sentence ]
    HeartbeatIn:
      type: object
      properties:
        name: { type: string }
        state:
          type: string
          enum: [ waiting, well, ill, missing ]
          description: "`waiting`: none received yet; `well`: healthy; `ill`: the sender reports a problem"
        sentence: { type: string }
        last: { $ref: "#/components/schemas/Past" }
        periodMs: { description: "configured, or as it was learned", type: number }
        due: { description: when the next one is late, $ref: "#/components/schemas/Future" }
      required: [ name, state, sentence ]
    HeartbeatOut:
      type: object
      properties:
        name: { type: string }
        type: { type: string }
        last: { description: when one was last sent, $ref: "#/components/schemas/Past" }
        ok: { description: whether it was accepted, type: boolean }
        sentence: { type: string }
      required: [ name, type ]
    Cluster:
      type: object
      properties:
        name: { type: string, description: as hosts carry it in the configuration }
        ownName: { description: as it calls itself, type: string }
        trusted: { type: boolean, description: based on a fresh view with quorum; otherwise this is the last known state }
        believed: { description: the node whose view is believed, type: string }
        viewsAgree:
          description: null where there are not two views to compare
          type: [ boolean, "null" ]
        differences:
          type: array
          items: { type: string }
          description: who disagrees with whom
        quorum: { $ref: "#/components/schemas/Quorum" }
        nodes:
          type: array
          items: { $ref: "#/components/schemas/ClusterNode" }
        ha: { $ref: "#/components/schemas/Ha" }
        guests: { $ref: "#/components/schemas/GuestsBrief" }
        storages:
          type: array
          items: { $ref: "#/components/schemas/ClusterStorage" }
        replication:
          type: array
          items: { $ref: "#/components/schemas/ReplicationJob" }
        tasks:
          type: array
          items: { $ref: "#/components/schemas/RunningTask" }
          description: that run now
        ceph:
          type: object
          properties:
            health: { type: string }
            checks:
              type: array
              items: { type: string }
          required: [ health, checks ]
        notRead:
          type: array
          items: { $ref: "#/components/schemas/Unread" }
          description: what could not be read
        troubles:
          description: what is wrong with it, the worst first
          type: array
          items:
            type: object
            properties:
              severity:
                type: string
                enum: [ critical, warning ]
              sentence: { type: string, description: what is wrong first }
            required: [ severity, sentence ]
      required: [ name, trusted, viewsAgree, differences, nodes, guests, storages, replication, tasks, notRead ]
    ClusterNode:
      type: object
      properties:
        name: { type: string }
        online:
          description: by the view that is believed; null if unknown
          type: [ boolean, "null" ]
        standing:
          type: string
          enum: [ fresh, no-quorum, stale, silent ]
          description: "what its own view is worth: `no-quorum`: what it says of others may be long past; `silent`: never read"
        viewAgeMs: { description: how old its own view is, type: number }
        sees:
          type: array
          items: { type: string }
          description: the nodes that it sees as members
        seenBy:
          type: array
          items: { type: string }
          description: the nodes whose own view, read lately, sees it as a member
        notSeenBy:
          type: array
          items: { type: string }
          description: those whose own view does not
        losingCostsQuorum: { type: boolean }
        uptimeS: { type: number }
        version: { type: string }
        kernel: { type: string }
        cpuRatio: { type: number, description: 0 to 1 }
        cpus: { type: number }
        memoryBytes: { type: number }
        memoryMaxBytes: { type: number }
        rootUsedBytes: { type: number }
        rootTotalBytes: { type: number }
        loads:
          description: over 1, 5 and 15 minutes
          type: array
          items: { type: number }
        haState: { description: as the HA manager sees it, type: string }
        lrm:
          description: its local resource manager
          type: object
          properties:
            state: { type: string }
            watchdog:
              type: string
              enum: [ active, standby, unknown ]
            dead: { type: boolean }
          required: [ state, watchdog, dead ]
        inMaintenance: { type: boolean }
        updatesPending: { type: integer }
        rebootRequired: { type: boolean }
        clockOffsetS: { description: "its clock minus the watchdog’s, seconds", type: number }
      required: [ name, online, standing, sees, seenBy, notSeenBy, inMaintenance ]
    Quorum:
      type: object
      properties:
        quorate: { type: boolean }
        votesPresent: { type: integer }
        votesNeeded: { type: integer }
        votesExpected: { type: integer }
        survivesFailures: { type: integer, description: "how many more nodes may fail, whichever they are; 0: the next failure can cost quorum" }
        qdevice:
          type: string
          enum: [ none, connected, failed, unknown ]
        qdeviceVotes: { type: integer }
        qdeviceWords: { description: the QDevice status as the node reports it, type: string }
      required: [ quorate, votesPresent, votesNeeded, votesExpected, survivesFailures, qdevice, qdeviceVotes ]
    Ha:
      type: object
      properties:
        ageMs: { type: number }
        armed:
          type: string
          enum: [ armed, standby, disarming, disarmed, unknown ]
          description: reported since Proxmox VE 9.2
        master: { type: string }
        services:
          type: array
          items:
            type: object
            properties:
              sid: { type: string }
              node: { type: string }
              state: { type: string }
              requested: { description: the requested state, type: string }
            required: [ sid, node, state ]
      required: [ ageMs, armed, services ]
    ClusterStorage:
      type: object
      properties:
        storage: { type: string }
        node: { type: string }
        type: { type: string }
        content: { type: string }
        shared: { type: boolean }
        active:
          description: null if unknown
          type: [ boolean, "null" ]
        usedBytes: { type: number }
        totalBytes: { type: number }
      required: [ storage, node, type, content, shared, active, usedBytes, totalBytes ]
    ReplicationJob:
      type: object
      properties:
        id: { type: string }
        guest: { type: integer }
        source: { type: string }
        target: { type: string }
        lastSync: { description: missing before the first, $ref: "#/components/schemas/Past" }
        failures: { type: integer, description: in a row }
        durationS: { type: number }
        error: { type: string }
        idle:
          description: why it does not run, on purpose
          type: string
          enum: [ disabled, being removed ]
      required: [ id, guest, source, target, failures, durationS ]
    RunningTask:
      type: object
      properties:
        node: { type: string }
        type: { type: string }
        id: { type: string, description: the guest or what else it is about }
        user: { type: string }
        started: { $ref: "#/components/schemas/Past" }
      required: [ node, type, id, user, started ]
    Unread:
      type: object
      properties:
        node: { type: string, description: "the node, or the endpoint that gave no view yet" }
        section: { type: string }
        code: { type: string, description: stable }
        sentence: { type: string }
        lastReadAgeMs: { description: how old what is shown of it is; missing where it was never read, type: number }
      required: [ node, code, sentence ]
    GuestsBrief:
      type: object
      properties:
        total: { type: integer, description: without templates }
        running: { type: integer }
        stopped: { type: integer }
        unknown: { type: integer, description: "state unknown: their node is offline or has no quorum" }
        templates: { type: integer }
        down:
          type: array
          items: { type: string }
          description: stopped although onboot or HA wants them to run, as `qemu/100`
        locked:
          type: array
          items: { type: string }
        notBackedUp: { description: in no backup job that is enabled; missing where that could not be read, type: integer }
      required: [ total, running, stopped, unknown, templates, down, locked ]
    Guest:
      type: object
      properties:
        id: { type: string, description: "`qemu/100`, `lxc/101`" }
        vmid: { type: integer }
        type:
          type: string
          enum: [ qemu, lxc ]
        name: { type: string }
        node: { type: string }
        running:
          description: null if unknown
          type: [ boolean, "null" ]
        shouldRun:
          description: onboot, or started by HA; null where its settings are not known
          type: [ boolean, "null" ]
        template: { type: boolean }
        tags:
          type: array
          items: { type: string }
        lock: { type: string }
        haState: { type: string }
        haRequested: { type: string }
        onboot: { type: boolean }
        order: { description: in which it starts, type: number }
        agent: { type: boolean }
        watchdog: { type: string }
        addresses:
          type: array
          items: { type: string }
        task: { description: what runs on it now, type: string }
        uptimeS: { type: number }
        cpuRatio: { type: number }
        cpus: { type: number }
        memoryBytes: { type: number }
        memoryMaxBytes: { type: number }
        backedUp: { description: whether a backup job that is enabled covers it, type: boolean }
        lastBackup: { description: the last successful one in the task lists, $ref: "#/components/schemas/Past" }
        ageMs: { type: number, description: how old this is }
      required: [ id, vmid, type, name, node, running, shouldRun, template, tags, addresses, uptimeS, cpuRatio, cpus, memoryBytes, memoryMaxBytes, ageMs ]
    HistoryLine:
      type: object
      properties:
        name: { type: string }
        unit:
          type: string
          enum: [ ratio, bytes-per-second, load ]
        min: { description: this and `avg` and `max` are missing where nothing was recorded, type: number }
        avg: { type: number }
        max: { type: number }
        points:
          type: array
          items:
            type: object
            properties:
              timeS: { type: number, description: Unix time }
              value:
                description: "null: not recorded"
                type: [ number, "null" ]
            required: [ timeS, value ]
      required: [ name, unit, points ]
    AlertingBrief:
      type: object
      properties:
        firing:
          type: object
          propertyNames: { type: string }
          additionalProperties: { type: integer }
          description: alerts that fire, by severity
        inbox: { type: integer }
        queued: { type: integer, description: messages that wait for a channel }
        dead: { type: integer, description: messages that were given up }
        channels: { type: integer }
        failing:
          type: array
          items:
            type: object
            properties:
              channel: { type: string }
              since: { $ref: "#/components/schemas/Past" }
            required: [ channel, since ]
          description: channels that are failing
        away:
          description: failing servers of channels that still have a working one
          type: array
          items:
            type: object
            properties:
              channel: { type: string }
              server: { type: string }
              since: { $ref: "#/components/schemas/Past" }
            required: [ channel, server, since ]
        drill:
          description: the last one
          type: object
          properties:
            started: { $ref: "#/components/schemas/Past" }
            ok: { type: boolean }
          required: [ started, ok ]
      required: [ firing, inbox, queued, dead, channels, failing ]
    AuditFinding:
      type: object
      properties:
        code: { type: string, description: "stable: docs/audit.md" }
        severity:
          type: string
          enum: [ info, warning, critical ]
        cluster: { type: string }
        node: { type: string }
        sentence: { type: string }
        why: { type: string }
        remedy: { type: string, description: what to do }
      required: [ code, severity, sentence, why, remedy ]
    Problem:
      type: object
      properties:
        code: { type: string }
        sentence: { type: string }
      required: [ code, sentence ]
    Past:
      type: object
      properties:
        at: { type: string, format: date-time, description: "a point in time, UTC" }
        agoMs: { type: number, description: milliseconds since then }
      required: [ at, agoMs ]
    Future:
      type: object
      properties:
        at: { type: string, format: date-time, description: "a point in time, UTC" }
        inMs: { type: number, description: milliseconds until then; negative where it is overdue }
      required: [ at, inMs ]
    Reboot:
      type: object
      properties:
        cause:
          type: string
          enum: [ quorum-loss-fence, ha-client-expired, ha-client-died, watchdog-daemon-stopped, watchdog-daemon-crashed, watchdog-reset, host-stall, hardware-error, panic, power-loss, hard-reset, own-cycle, clean-reboot, clean-shutdown, update, abrupt-undetermined, cannot-tell ]
          description: stable; docs/reboots.md says what each means and what to do
        confidence:
          type: string
          enum: [ certain, probable, possible ]
          description: "`certain`: the record itself says it. `possible`: a guess worth a look"
        sentence: { type: string }
        lines:
          type: array
          items:
            type: object
            properties:
              source:
                type: string
                enum: [ previous, current, copy, netconsole, peers, watchdog ]
                description: "`previous` and `current`: the journals of the boot that ended and of the next. `copy`: the watchdog’s copy"
              text: { type: string }
            required: [ source, text ]
          description: what shows it
        missing:
          type: array
          items: { type: string }
          description: missing evidence that would have shown more
        couldBe:
          type: array
          items:
            type: string
            enum: [ quorum-loss-fence, ha-client-expired, ha-client-died, watchdog-daemon-stopped, watchdog-daemon-crashed, watchdog-reset, host-stall, hardware-error, panic, power-loss, hard-reset, own-cycle, clean-reboot, clean-shutdown, update, abrupt-undetermined, cannot-tell ]
          description: causes that leave the same record
        before:
          description: why it was dead or down before its power was cut
          type: string
          enum: [ quorum-loss-fence, ha-client-expired, ha-client-died, watchdog-daemon-stopped, watchdog-daemon-crashed, watchdog-reset, host-stall, hardware-error, panic, power-loss, hard-reset, own-cycle, clean-reboot, clean-shutdown, update, abrupt-undetermined, cannot-tell ]
        boot: { type: integer, description: "-1 is the newest, -2 the one before" }
        bootId: { description: of the boot that began, type: string }
        began: { description: when the new boot began, $ref: "#/components/schemas/Past" }
        lastLife: { description: the last sign of life of the boot before, $ref: "#/components/schemas/Past" }
      required: [ cause, confidence, sentence, lines, missing, couldBe, boot, began ]
    Session:
      type: object
      properties:
        user:
          description: missing without a login
          type: object
          properties:
            name: { type: string }
            role:
              type: string
              enum: [ viewer, operator ]
            via:
              type: string
              enum: [ password, token, proxy, openid ]
          required: [ name, role, via ]
        mayRead: { type: boolean, description: whether the page may be read }
        mayAct: { type: boolean }
        csrf: { description: to be sent as `X-CSRF-Token` with every POST; API tokens need none, type: string }
        logins:
          type: object
          properties:
            password: { type: boolean, description: false until `users add` has made an account }
            openId:
              description: the identity provider, where one is configured
              type: object
              properties:
                label: { type: string }
              required: [ label ]
          required: [ password ]
        problem: { description: why the last login by OpenID Connect or by the proxy was refused, type: string }
      required: [ mayRead, mayAct, logins ]
    Error:
      type: object
      properties:
        error:
          type: object
          properties:
            code: { type: string, description: stable; for programs }
            sentence: { type: string, description: for people }
          required: [ code, sentence ]
      required: [ error ]
