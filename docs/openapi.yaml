# Generated from the schemas in src/api by `npm run generate`; do not edit.

openapi: 3.1.0
info:
  title: proxmox-watchdog
  version: "1"
  description: |-
    The same API is served on the HTTP port and on the Unix socket `control.sock` in the state directory (mode 0660).
    Anyone who can open the socket has full access. On the port, other machines need a login or a token to read
    `/api/`, unless `http.read` is `everybody`. The metrics need one only if it is `login`. Changes made over HTTP require an operator login or token, and the server sets
    `by` to the authenticated caller. See docs/access.md.

    Future versions may add fields to responses. Optional fields are omitted if they have no value.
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
      description: The overall status of the watchdog, its hosts and its power devices.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  version: { type: string }
                  at: { type: string, format: date-time, description: a timestamp in UTC }
                  started: { $ref: "#/components/schemas/Past" }
                  configuration: { type: string, description: "the path of the configuration file, or `environment`" }
                  mode:
                    type: string
                    enum: [ dry-run, act ]
                    description: the mode in effect
                  dryRunForced: { description: why the watchdog is in dry-run mode even though `act` is configured, type: string }
                  round:
                    type: object
                    properties:
                      number: { type: integer }
                      intervalMs: { type: number }
                      started: { $ref: "#/components/schemas/Past" }
                    required: [ number, intervalMs ]
                  health: { $ref: "#/components/schemas/Health" }
                  pair:
                    description: the leader and the state of each instance; omitted for a standalone instance
                    type: object
                    properties:
                      name: { type: string, description: the name of the instance that served the request }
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
                      etcdError: { description: why etcd is unavailable, type: string }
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
                            heard: { description: when the instance was last seen in etcd, $ref: "#/components/schemas/Past" }
                            hostsUp: { description: the number of hosts that the instance reports as up; missing if it has not reported recently, type: integer }
                            problems:
                              type: array
                              items: { type: string }
                            differences:
                              type: array
                              items: { type: string }
                              description: the settings that differ between this instance and the one that served the request
                          required: [ name, role, version, heard, problems, differences ]
                    required: [ name, role, instances ]
                  referencesAnswer:
                    type: [ boolean, "null" ]
                  selfIsolated: { description: when the watchdog lost contact with all reference targets, $ref: "#/components/schemas/Past" }
                  isSingleNode: { description: true if the site has only one Proxmox node, type: boolean }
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
                    description: the probes that cannot run
                  headline:
                    type: object
                    properties:
                      tone:
                        type: string
                        enum: [ ok, info, unknown, warning, critical ]
                      sentence: { type: string }
                      note: { description: "what still works, or what is not watched", type: string }
                      problem: { description: the ID of the problem that the sentence names, type: string }
                    required: [ tone, sentence ]
                    description: the headline of the page
                  summary:
                    type: object
                    properties:
                      needsOwner:
                        type: string
                        enum: [ yes, later, no, unknown ]
                        description: "`yes`, `later` for a warning that can wait, `no`, or `unknown` if this instance cannot tell; only `no` is an all-clear"
                      hosts:
                        type: object
                        properties:
                          up: { type: integer }
                          down: { type: integer }
                          unknown: { type: integer }
                        required: [ up, down, unknown ]
                      guests:
                        type: object
                        properties:
                          up: { type: integer }
                          down: { type: integer }
                          unknown: { type: integer }
                        required: [ up, down, unknown ]
                        description: without the guests that were stopped on purpose, or that Proxmox has not listed yet
                      applications:
                        type: object
                        properties:
                          up: { type: integer }
                          down: { type: integer }
                          unknown: { type: integer }
                        required: [ up, down, unknown ]
                        description: without the applications that may be off, or that only the leader probes
                    required: [ needsOwner, hosts, guests, applications ]
                    description: whether you are needed, and the counts of the headline, for dashboards
                  problems:
                    type: array
                    items:
                      type: object
                      properties:
                        id: { type: string, description: an ID such as `host/pve3` that stays the same for as long as the problem persists }
                        kind:
                          type: string
                          enum: [ power, storm, host, update, storage, unknown, pause, alert ]
                        severity:
                          type: string
                          enum: [ info, warning, critical, emergency ]
                          description: the severity to display; planned work is always `info`
                        planned: { type: boolean, description: "true for planned work, unless it has failed or is overdue" }
                        title: { type: string }
                        detail: { type: string }
                        doing: { description: what the watchdog is doing about the problem, type: string }
                        due:
                          description: when the current action is expected to finish
                          type: object
                          properties:
                            what: { type: string, description: "a short label for what is expected to happen next, such as `back` or `ends`" }
                            at: { $ref: "#/components/schemas/Future" }
                          required: [ what, at ]
                        status:
                          type: string
                          enum: [ handled, needs-you, over ]
                          description: whether the problem is being handled, needs you or is over
                        needsPerson: { type: boolean }
                        hasRingReason: { type: boolean, description: "whether the problem has a reason to ring under `ring: when-needed`" }
                        action: { description: what the operator needs to know or do, type: string }
                        advice:
                          description: set if `action` ends with a command for a host whose recovery is blocked
                          type: object
                          properties:
                            text: { type: string, description: "`action`, up to where it names the command" }
                            order:
                              type: object
                              properties:
                                kind:
                                  type: string
                                  enum: [ turn-on, power-cycle, clear-lockout, resume ]
                                target: { type: string, description: "the host, or `*` for all hosts" }
                              required: [ kind, target ]
                          required: [ text ]
                        onPage:
                          description: the texts that differ for a reader of the web UI
                          type: object
                          properties:
                            detail: { type: string }
                            action: { type: string }
                        consequences:
                          type: array
                          items:
                            type: object
                            properties:
                              sentence: { type: string }
                              severity:
                                type: string
                                enum: [ info, warning, critical, emergency ]
                              alert: { type: integer }
                            required: [ sentence, severity ]
                        since: { $ref: "#/components/schemas/Past" }
                        host: { type: string }
                        cluster: { type: string }
                        guest: { type: string }
                        downGuests:
                          description: the guests that it reports as down, such as `main/qemu/100`
                          type: array
                          items: { type: string }
                        storage: { type: string }
                        alerts:
                          type: array
                          items: { type: integer }
                          description: the IDs of the related alerts; acknowledging one of them acknowledges the whole problem
                        acknowledgedBy: { type: string }
                        silenced: { type: boolean, description: whether all of the problem’s alerts are silenced }
                        runbook: { description: the anchor of the runbook section for this problem, type: string }
                      required: [ id, kind, severity, planned, title, status, needsPerson, hasRingReason, consequences, since, alerts, silenced ]
                    description: the current problems and planned work, most important first
                  pastReboots: { description: "how many of the critical alerts only record a reboot whose problem is over, if any", type: integer }
                  risks:
                    type: array
                    items:
                      type: object
                      properties:
                        id: { type: string, description: the name under which the risk can be accepted }
                        code: { type: string, description: a stable code }
                        severity:
                          type: string
                          enum: [ info, warning, critical ]
                        subjects:
                          type: array
                          items: { type: string }
                          description: the hosts, guests, UPSes or clusters that it concerns
                        sentence: { type: string, description: what would happen }
                        remedy: { type: string }
                        command: { description: the command that removes the risk, type: string }
                        isLimit: { description: "true if it takes more hardware, another layout or act mode to remove it", type: boolean }
                        accepted: { description: true if the owner has accepted it, type: boolean }
                      required: [ id, code, severity, subjects, sentence ]
                    description: what would go wrong in a failure, by cause, the gravest first
                  protection:
                    type: array
                    items:
                      type: object
                      properties:
                        area:
                          type: string
                          enum: [ guests, applications, services, hosts, power ]
                        state:
                          type: string
                          enum: [ on, partial, watched, dry-run, paused, blocked, off, unknown ]
                          description: "`watched` means that a failure is only reported"
                        sentence: { type: string }
                        command: { description: "the command that turns on what is missing, or explains what blocks it", type: string }
                        omission:
                          description: why a further repair, such as the reset of hung VMs, would not be made
                          type: object
                          properties:
                            sentence: { type: string }
                            command: { type: string }
                          required: [ sentence ]
                      required: [ area, state, sentence ]
                    description: what the watchdog would repair now, and what is off
                  inspectedRisks:
                    description: the further risks that the latest audit, report and reload have found; only on the Unix socket
                    type: array
                    items:
                      type: object
                      properties:
                        id: { type: string, description: the name under which the risk can be accepted }
                        code: { type: string, description: a stable code }
                        severity:
                          type: string
                          enum: [ info, warning, critical ]
                        subjects:
                          type: array
                          items: { type: string }
                          description: the hosts, guests, UPSes or clusters that it concerns
                        sentence: { type: string, description: what would happen }
                        remedy: { type: string }
                        command: { description: the command that removes the risk, type: string }
                        isLimit: { description: "true if it takes more hardware, another layout or act mode to remove it", type: boolean }
                        accepted: { description: true if the owner has accepted it, type: boolean }
                      required: [ id, code, severity, subjects, sentence ]
                  hosts:
                    type: array
                    items: { $ref: "#/components/schemas/Host" }
                  applications:
                    description: the applications in the guests, if they are watched
                    type: object
                    properties:
                      watched: { type: integer }
                      unanswered: { description: "the watched applications that have `isUnanswered`, if any", type: integer }
                      portOnly: { description: the watched applications whose probe only opens a connection, type: integer }
                      redirectOrLoginOnly: { description: "the others that respond with a redirect or a login prompt, if any", type: integer }
                      down: { type: integer }
                      unknown: { type: integer, description: the watched applications that are not being probed now }
                      unwatchedGuests: { type: integer, description: the running guests in which no application is watched }
                    required: [ watched, down, unknown, unwatchedGuests ]
                  references:
                    type: array
                    items: { $ref: "#/components/schemas/Reference" }
                  devices:
                    type: array
                    items: { $ref: "#/components/schemas/Device" }
                  otherOutlets:
                    type: array
                    items: { $ref: "#/components/schemas/Outlet" }
                    description: outlets that are not assigned to a host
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
                    description: the most recent events, oldest first
                required: [ version, at, started, configuration, mode, round, health, referencesAnswer, storms, brokenProbes, headline, summary, problems, risks, protection, hosts, references, devices, otherOutlets, operations, requests, events ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/hosts/{host}:
    get:
      tags: [ hosts ]
      operationId: host
      description: Returns a host’s probe results, safety guards and next planned step.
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
                  onlyNode: { description: "the name of the Proxmox node, if the site has only one", type: string }
                  sentence: { description: a summary of the host’s state, type: string }
                  guards:
                    type: array
                    items:
                      type: object
                      properties:
                        code: { type: string }
                        sentence: { type: string }
                        holds: { type: boolean }
                      required: [ code, sentence, holds ]
                    description: every guard that applies, whether or not it blocks a power cycle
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
      description: The event history.
      parameters:
        - name: host
          in: query
          required: false
          description: return only events for this host and the guests that were on it at the time
          schema: { type: string, maxLength: 255 }
        - name: code
          in: query
          required: false
          description: return only events with this code
          schema: { type: string, maxLength: 64 }
        - name: operation
          in: query
          required: false
          description: return only events for this power operation
          schema: { type: string, maxLength: 64 }
        - name: since
          in: query
          required: false
          description: return only events at or after this time
          schema: { type: string, format: date-time }
        - name: after
          in: query
          required: false
          description: return only events with an ID higher than this
          schema: { type: integer, minimum: 0 }
        - name: limit
          in: query
          required: false
          description: the maximum number of events; the newest are returned, or the oldest if `after` is set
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
      description: Returns the health of the watchdog itself. The HTTP status is always 200. See also /healthz and /readyz.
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
        Streams new events as server-sent events, with the event’s ID in `id` and its JSON in `data`. With `after`, stored events are sent first, so that no events are missed after reconnecting.

        Available only on the Unix socket.
      parameters:
        - name: host
          in: query
          required: false
          description: return only events for this host and the guests that were on it at the time
          schema: { type: string, maxLength: 255 }
        - name: code
          in: query
          required: false
          description: return only events with this code
          schema: { type: string, maxLength: 64 }
        - name: operation
          in: query
          required: false
          description: return only events for this power operation
          schema: { type: string, maxLength: 64 }
        - name: after
          in: query
          required: false
          description: return only events with an ID higher than this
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
        Submits a command to switch power, pause, resume, start or end maintenance, clear a lockout, accept a replaced device, or postpone a power failure stage.

        On the HTTP port, the caller must have the operator role.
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
                    protected: { default: false, description: switch the outlet even if it is protected, type: boolean }
                    verify: { description: run a supervised power cycle that verifies the outlet mapping, type: boolean }
                    holdMs: { description: how long the outlet stays off during a power cycle; overrides the configured value, type: integer, minimum: 0, maximum: 86400000 }
                    untilMs:
                      description: "required for `off`: how long the outlet stays off, or `release` to keep it off indefinitely"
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
                    forMs: { type: integer, minimum: 1000, maximum: 31622400000, description: how long to delay the next shutdown stage }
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
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/reload:
    post:
      tags: [ reload ]
      operationId: reload
      description: |-
        Reloads the configuration. If the new one is invalid, the old one stays in effect.

        On the HTTP port, the caller must have the operator role.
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
                  applied:
                    description: the configuration sections whose changes have been applied
                    type: array
                    items: { type: string }
                  needsRestart:
                    description: the changes that take effect only after a restart
                    type: array
                    items: { type: string }
                required: [ ok, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  sentence: { type: string }
                  applied:
                    description: the configuration sections whose changes have been applied
                    type: array
                    items: { type: string }
                  needsRestart:
                    description: the changes that take effect only after a restart
                    type: array
                    items: { type: string }
                required: [ ok, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/backup:
    post:
      tags: [ backup ]
      operationId: backup
      description: |-
        Writes a consistent copy of the state to a new file, using the permissions of the user that runs the watchdog.

        Available only on the Unix socket.
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                file: { type: string, maxLength: 4096, pattern: ^\/.*, description: "the path of the backup file, which must not exist yet" }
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
        Exports the current state as input for the `plan` command.

        Available only on the Unix socket.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema: { description: the current state in the format that `plan FILE` reads; it contains no secrets }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/support:
    get:
      tags: [ support ]
      operationId: support
      description: |-
        Builds the file that the `support` command writes.

        Available only on the Unix socket.
      parameters:
        - name: periodMs
          in: query
          required: false
          description: how far back the file goes
          schema: { default: 86400000, type: number, exclusiveMinimum: 0 }
        - name: journals
          in: query
          required: false
          description: whether to add the nodes’ journals
          schema:
            type: string
            enum: [ "true", "false" ]
        - name: sentences
          in: query
          required: false
          description: whether to add free text, which may be private
          schema:
            type: string
            enum: [ "true", "false" ]
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema: {}
        default: { $ref: "#/components/responses/Error" }
  /api/v1/openapi.json:
    get:
      tags: [ openapi.json ]
      operationId: openApi
      description: The OpenAPI 3.1 specification of this API.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema: {}
        default: { $ref: "#/components/responses/Error" }
  /api/v1/problems:
    get:
      tags: [ problems ]
      operationId: problems
      description: Lists current problems and planned work with their consequences, most important first.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  problems:
                    type: array
                    items:
                      type: object
                      properties:
                        id: { type: string, description: an ID such as `host/pve3` that stays the same for as long as the problem persists }
                        kind:
                          type: string
                          enum: [ power, storm, host, update, storage, unknown, pause, alert ]
                        severity:
                          type: string
                          enum: [ info, warning, critical, emergency ]
                          description: the severity to display; planned work is always `info`
                        planned: { type: boolean, description: "true for planned work, unless it has failed or is overdue" }
                        title: { type: string }
                        detail: { type: string }
                        doing: { description: what the watchdog is doing about the problem, type: string }
                        due:
                          description: when the current action is expected to finish
                          type: object
                          properties:
                            what: { type: string, description: "a short label for what is expected to happen next, such as `back` or `ends`" }
                            at: { $ref: "#/components/schemas/Future" }
                          required: [ what, at ]
                        status:
                          type: string
                          enum: [ handled, needs-you, over ]
                          description: whether the problem is being handled, needs you or is over
                        needsPerson: { type: boolean }
                        hasRingReason: { type: boolean, description: "whether the problem has a reason to ring under `ring: when-needed`" }
                        action: { description: what the operator needs to know or do, type: string }
                        advice:
                          description: set if `action` ends with a command for a host whose recovery is blocked
                          type: object
                          properties:
                            text: { type: string, description: "`action`, up to where it names the command" }
                            order:
                              type: object
                              properties:
                                kind:
                                  type: string
                                  enum: [ turn-on, power-cycle, clear-lockout, resume ]
                                target: { type: string, description: "the host, or `*` for all hosts" }
                              required: [ kind, target ]
                          required: [ text ]
                        onPage:
                          description: the texts that differ for a reader of the web UI
                          type: object
                          properties:
                            detail: { type: string }
                            action: { type: string }
                        consequences:
                          type: array
                          items:
                            type: object
                            properties:
                              sentence: { type: string }
                              severity:
                                type: string
                                enum: [ info, warning, critical, emergency ]
                              alert: { type: integer }
                            required: [ sentence, severity ]
                        since: { $ref: "#/components/schemas/Past" }
                        host: { type: string }
                        cluster: { type: string }
                        guest: { type: string }
                        downGuests:
                          description: the guests that it reports as down, such as `main/qemu/100`
                          type: array
                          items: { type: string }
                        storage: { type: string }
                        alerts:
                          type: array
                          items: { type: integer }
                          description: the IDs of the related alerts; acknowledging one of them acknowledges the whole problem
                        acknowledgedBy: { type: string }
                        silenced: { type: boolean, description: whether all of the problem’s alerts are silenced }
                        runbook: { description: the anchor of the runbook section for this problem, type: string }
                      required: [ id, kind, severity, planned, title, status, needsPerson, hasRingReason, consequences, since, alerts, silenced ]
                required: [ problems ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/alerts:
    get:
      tags: [ alerts ]
      operationId: alerts
      description: Lists firing and past alerts.
      parameters:
        - name: status
          in: query
          required: false
          description: return only alerts with this status
          schema:
            type: string
            enum: [ firing, resolved, notice ]
        - name: before
          in: query
          required: false
          description: return only entries with an ID lower than this; used for pagination
          schema: { type: integer, minimum: 1 }
        - name: limit
          in: query
          required: false
          description: the maximum number of entries to return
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
      description: Returns one alert with its timeline and the delivery status of its notifications.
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
                        at: { type: string, format: date-time, description: a timestamp in UTC }
                        kind:
                          type: string
                          enum: [ fired, changed, escalated, note, filed, muted, unmuted, acknowledged, sent, failed, resolved ]
                        sentence: { type: string }
                      required: [ at, kind, sentence ]
                    description: the history of the alert, oldest first
                  deliveries:
                    type: array
                    items: { $ref: "#/components/schemas/Delivery" }
                    description: the alert’s notifications and their delivery status
                  inhibits: { type: integer, description: the number of other alerts inhibited by this alert }
                  extra:
                    description: additional fields, exactly as received from the alert’s source
                    type: object
                    propertyNames: { type: string }
                    additionalProperties: {}
                required: [ alert, timeline, deliveries, inhibits ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/alerting:
    get:
      tags: [ alerting ]
      operationId: alerting
      description: Returns the status of the alerting system, including channels, queues, the last notification drill, heartbeats and webhooks.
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
                    description: the number of firing alerts, by severity
                  inbox: { type: integer, description: the number of received alerts and events that are waiting to be processed }
                  channels:
                    type: array
                    items: { $ref: "#/components/schemas/NotificationChannel" }
                  drill: { description: the most recent notification drill (end-to-end delivery test), $ref: "#/components/schemas/Drill" }
                  drillWorked: { description: when the last fully successful notification drill started, $ref: "#/components/schemas/Past" }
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
                    description: the number of requests to each webhook since the process started, by result
                required: [ firing, inbox, channels, heartbeatsOut, heartbeatsIn, hooks ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/silences:
    get:
      tags: [ silences ]
      operationId: silences
      description: Lists active silences and what is ignored.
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
                    description: the active silences
                  ignored:
                    description: the ignore rules, if there are any
                    type: array
                    items:
                      type: object
                      properties:
                        id: { type: integer }
                        started: { $ref: "#/components/schemas/Past" }
                        by: { type: string }
                        comment: { type: string }
                        what: { type: string }
                        risk: { description: the ID of the risk that the rule accepts, type: string }
                      required: [ id, started, by, comment, what ]
                required: [ silences ]
        default: { $ref: "#/components/responses/Error" }
    post:
      tags: [ silences ]
      operationId: silence
      description: |-
        Mutes matching alerts for a limited time. Muted alerts are still recorded.

        On the HTTP port, the caller must have the operator role.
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
                  description: Alertmanager-style label matchers, such as `host=pve2` or `host=~"pve.*"`; the operators are `=`, `!=`, `=~` and `!~`
                forMs: { type: integer, minimum: 1000, maximum: 31622400000, description: the duration of the silence in milliseconds }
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
                  id: { description: the ID of the new silence, type: integer }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  id: { description: the ID of the new silence, type: integer }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/deliveries:
    get:
      tags: [ deliveries ]
      operationId: deliveries
      description: Lists notifications and their delivery status.
      parameters:
        - name: state
          in: query
          required: false
          description: return only deliveries in this state; `dead` selects messages that expired or were rejected
          schema:
            type: string
            enum: [ queued, sending, delivered, merged, dropped, dead ]
        - name: channel
          in: query
          required: false
          description: return only deliveries to this channel
          schema: { type: string, maxLength: 255 }
        - name: alert
          in: query
          required: false
          description: return only deliveries for this alert
          schema: { type: integer, minimum: 1 }
        - name: before
          in: query
          required: false
          description: return only entries with an ID lower than this; used for pagination
          schema: { type: integer, minimum: 1 }
        - name: limit
          in: query
          required: false
          description: the maximum number of entries to return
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
        Acknowledges an alert and the others of its problem, which stops reminders and escalation.

        On the HTTP port, the caller must have the operator role.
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
          description: The request was refused. The `ok` field in the response is false.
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
  /api/v1/alerts/{id}/unack:
    post:
      tags: [ alerts ]
      operationId: unacknowledge
      description: |-
        Takes back the acknowledgement of an alert and the others of its problem, so that reminders come again.

        On the HTTP port, the caller must have the operator role.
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
          description: The request was refused. The `ok` field in the response is false.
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
  /api/v1/alerts/{id}/silence:
    post:
      tags: [ alerts ]
      operationId: silenceProblem
      description: |-
        Silences the problem of an alert for a limited time: its subject for the whole time, and its consequences while the cause lasts.

        On the HTTP port, the caller must have the operator role.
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
                forMs: { type: integer, minimum: 1000, maximum: 31622400000, description: the duration of the silence in milliseconds }
                comment: { default: "", type: string, maxLength: 500, pattern: "^\\P{Cc}*$" }
              required: [ by, forMs ]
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
                  id: { description: the ID of the new silence, type: integer }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  id: { description: the ID of the new silence, type: integer }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/alerts/{id}/ignore:
    post:
      tags: [ alerts ]
      operationId: ignore
      description: |-
        Ignores an alert for its guest, disk, storage or node, until the rule is ended like a silence. With the ID of a risk, it accepts that risk.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      parameters:
        - name: id
          in: path
          required: true
          schema:
            type: [ integer, string ]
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
                  id: { description: the ID of the new silence, type: integer }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  id: { description: the ID of the new silence, type: integer }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/silences/{id}/end:
    post:
      tags: [ silences ]
      operationId: endSilence
      description: |-
        Expires a silence or an ignore rule immediately. Notifications will be sent for alerts that are still firing.

        On the HTTP port, the caller must have the operator role.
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
          description: The request was refused. The `ok` field in the response is false.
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
        Requeues undelivered messages that expired or were rejected.

        On the HTTP port, the caller must have the operator role.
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
                  description: the IDs of the undelivered messages to resend
                  minItems: 1
                  maxItems: 1000
                  type: array
                  items: { type: integer, minimum: 1 }
                channel: { description: resend only this channel’s undelivered messages; omit both `ids` and `channel` to resend all undelivered messages, type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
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
          description: The request was refused. The `ok` field in the response is false.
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
        Sends a test message through one or all channels and waits for the results.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                channel: { description: the channel to test; the default is all channels, type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                ring: { description: "whether to make the test as loud as a critical alert, on the channels that reach a phone", type: boolean }
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean, description: whether the test succeeded on every channel }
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
        Sends a test alert through one or all delivery paths and verifies that it arrives.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                channel: { description: the channel to test; the default is all channels, type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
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
      description: Lists each Proxmox cluster with its nodes, quorum margin, HA status, storage, disagreements between nodes, and failed queries.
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
      description: Lists the guests in a cluster.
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
                  trusted: { type: boolean, description: true if the data is recent and comes from a node with quorum; false if it is only the last known state }
                  guests:
                    type: array
                    items: { $ref: "#/components/schemas/Guest" }
                required: [ cluster, trusted, guests ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/history:
    get:
      tags: [ history ]
      operationId: history
      description: Returns the history of a metric from the Proxmox RRD data.
      parameters:
        - name: cluster
          in: query
          required: false
          description: the cluster name; required if there are several clusters
          schema: { type: string, minLength: 1, maxLength: 253 }
        - name: target
          in: query
          required: false
          description: a node, a guest (by VMID, name, or an ID such as `qemu/100`) or `storage/NODE/NAME`; the default is the whole cluster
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
          description: the start of the range; the default is one hour before `to`
          schema: { type: string, format: date-time }
        - name: to
          in: query
          required: false
          description: the end of the range; the default is now
          schema: { type: string, format: date-time }
        - name: cf
          in: query
          required: false
          description: whether to return the average or the maximum of each interval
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
                  title: { type: string, description: the display name of the target }
                  metric:
                    type: string
                    enum: [ cpu, mem, disk, net, load ]
                  cf:
                    type: string
                    enum: [ AVERAGE, MAX ]
                  from: { type: string, format: date-time, description: a timestamp in UTC }
                  to: { type: string, format: date-time, description: a timestamp in UTC }
                  timeframe:
                    type: string
                    enum: [ hour, day, week, month, year ]
                    description: the Proxmox RRD timeframe that was queried
                  resolutionS:
                    description: the interval between data points in seconds; null if there are fewer than two
                    type: [ number, "null" ]
                  reaches: { type: boolean, description: false if the range starts before the oldest available data }
                  firstDataS: { description: the Unix time of the first non-null data point, type: number }
                  lines:
                    type: array
                    items: { $ref: "#/components/schemas/HistoryLine" }
                  missing:
                    type: array
                    items: { type: string }
                    description: a message for each node that has no data or could not be queried
                required: [ cluster, target, title, metric, cf, from, to, timeframe, resolutionS, reaches, lines, missing ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/checks:
    get:
      tags: [ checks ]
      operationId: checks
      description: Returns the health check results and measured values for each cluster and Backup Server.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  checks:
                    type: array
                    items: { $ref: "#/components/schemas/CheckResult" }
                required: [ checks ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/backups:
    get:
      tags: [ backups ]
      operationId: backups
      description: Returns the status of each guest’s backups and each backup job, based on the job schedules.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  guests:
                    type: array
                    items:
                      type: object
                      properties:
                        cluster: { type: string }
                        id: { type: string, description: "the guest ID, such as `qemu/100`" }
                        vmid: { type: integer }
                        name: { type: string }
                        node: { type: string }
                        state:
                          type: string
                          enum: [ ok, running, waiting, failed, overdue, skipped, unknown, no-job, exempt ]
                          description: "`waiting`: not due yet; `skipped`: missed because the watchdog power-cycled, rebooted or shut down the host"
                        sentence: { description: "an explanation of the backup state, if needed", type: string }
                        advice: { description: "the first step to take, if the backup needs attention", type: string }
                        lastGood: { description: the time of the last successful backup to any storage, $ref: "#/components/schemas/Past" }
                        next: { $ref: "#/components/schemas/Future" }
                        jobs:
                          type: array
                          items:
                            type: object
                            properties:
                              job: { type: string }
                              storage: { type: string }
                              state:
                                type: string
                                enum: [ ok, running, waiting, failed, overdue, skipped, unknown, no-job, exempt ]
                                description: "`waiting`: not due yet; `skipped`: missed because the watchdog power-cycled, rebooted or shut down the host"
                              lastGood: { $ref: "#/components/schemas/Past" }
                            required: [ job, state ]
                        runs:
                          type: array
                          items:
                            type: object
                            properties:
                              ended: { $ref: "#/components/schemas/Past" }
                              ok: { type: boolean }
                              storage: { type: string }
                              error: { type: string }
                            required: [ ended, ok ]
                          description: the last seven backup attempts, newest first; `ended` is when the entire backup task finished
                      required: [ cluster, id, vmid, name, node, state, jobs, runs ]
                  jobs:
                    type: array
                    items:
                      type: object
                      properties:
                        cluster: { type: string }
                        id: { type: string }
                        enabled: { type: boolean }
                        schedule: { type: string }
                        storage: { type: string }
                        guests: { type: integer }
                        state:
                          type: string
                          enum: [ ok, running, waiting, failed, overdue, skipped, unknown, no-job, exempt ]
                          description: "`waiting`: not due yet; `skipped`: missed because the watchdog power-cycled, rebooted or shut down the host"
                        lastRun: { $ref: "#/components/schemas/Past" }
                        next: { $ref: "#/components/schemas/Future" }
                      required: [ cluster, id, enabled, guests, state ]
                required: [ guests, jobs ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/nodes/{node}/reboots:
    get:
      tags: [ nodes ]
      operationId: reboots
      description: |-
        Explains why a Proxmox node rebooted. `:node` is the node name, `CLUSTER/NODE` (with the slash encoded as %2F), or the configured host name. If the newest reboot has not been analysed yet, this request analyses it, which may take a few seconds.

        On the HTTP port, the caller must be logged in or connect from localhost.
      parameters:
        - name: node
          in: path
          required: true
          schema: { type: string }
        - name: boot
          in: query
          required: false
          description: return only this reboot; -1 is the newest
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
                  onlyNode: { description: "the name of the Proxmox node, if the site has only one", type: string }
                  node: { type: string }
                  host: { description: the node’s host name in the watchdog’s configuration, type: string }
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
        Audits the node watchdogs, cluster fault tolerance and alerting dependencies. Takes a few seconds.

        On the HTTP port, the caller must be logged in or connect from localhost.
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
                    description: the audit findings, most severe first
                  note: { description: "how many other risks the status lists, if any", type: string }
                required: [ findings ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/nodes/{node}/watchdog:
    get:
      tags: [ nodes ]
      operationId: nodeWatchdog
      description: |-
        Inspects a Proxmox node’s watchdog. Takes a few seconds.

        On the HTTP port, the caller must be logged in or connect from localhost.
      parameters:
        - name: node
          in: path
          required: true
          schema: { type: string }
        - name: cluster
          in: query
          required: false
          description: the cluster name; required if several clusters have a node with the same name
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
                    description: the current request to arm or disarm, if there is one
                    type: object
                    properties:
                      goal:
                        type: string
                        enum: [ disarmed, armed ]
                      forGood: { type: boolean }
                      by: { type: string }
                      reason: { type: string }
                      since: { $ref: "#/components/schemas/Past" }
                      rearm: { description: when the node’s watchdog will be re-armed automatically, $ref: "#/components/schemas/Future" }
                      settled: { type: boolean }
                      note: { type: string }
                    required: [ goal, forGood, by, since, settled, note ]
                  working: { type: boolean, description: whether the request is still in progress }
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
                  onlyNode: { description: "the name of the Proxmox node, if the site has only one", type: string }
                  node: { type: string }
                  armed: { type: string, description: "the cluster-wide HA state: armed, standby, disarming, disarmed or unknown" }
                  online: { type: boolean }
                  lrm:
                    type: object
                    properties:
                      state: { type: string }
                      watchdog: { type: string }
                    required: [ state, watchdog ]
                  journal:
                    description: information from the node’s journal for the current boot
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
                        description: the PIDs of the processes that connected to watchdog-mux; disconnects are not logged
                    required: [ mux, lrm, crm, clients ]
                  inside:
                    description: information collected from the node over SSH
                    type: object
                    properties:
                      root: { type: boolean }
                      marker: { type: boolean, description: whether any client is connected to watchdog-mux }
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
                    description: the checks that could not be run, and why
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
        Returns the progress of arming or disarming a node’s watchdog, without contacting the node.

        On the HTTP port, the caller must be logged in or connect from localhost.
      parameters:
        - name: node
          in: path
          required: true
          schema: { type: string }
        - name: cluster
          in: query
          required: false
          description: the cluster name; required if several clusters have a node with the same name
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
                    description: the current request to arm or disarm, if there is one
                    type: object
                    properties:
                      goal:
                        type: string
                        enum: [ disarmed, armed ]
                      forGood: { type: boolean }
                      by: { type: string }
                      reason: { type: string }
                      since: { $ref: "#/components/schemas/Past" }
                      rearm: { description: when the node’s watchdog will be re-armed automatically, $ref: "#/components/schemas/Future" }
                      settled: { type: boolean }
                      note: { type: string }
                    required: [ goal, forGood, by, since, settled, note ]
                  working: { type: boolean, description: whether the request is still in progress }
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
        Temporarily disarms HA in the node’s cluster, or permanently disarms the node’s watchdog. Responds as soon as the operation starts or is refused.

        On the HTTP port, the caller must have the operator role.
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
                cluster: { description: the cluster name; required if several clusters have a node with the same name, type: string, minLength: 1 }
                by: { type: string, minLength: 1, maxLength: 200 }
                reason: { type: string, maxLength: 500 }
                forMs: { description: "the delay in milliseconds before automatic re-arming, which happens even after a crash; if omitted, the node’s watchdog stays disarmed", type: number, minimum: 60000, maximum: 2592000000 }
                mode:
                  default: freeze
                  description: how HA treats its services while it is disarmed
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
                  code: { type: string, description: "a stable code, listed in docs/audit.md" }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string, description: "a stable code, listed in docs/audit.md" }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/nodes/{node}/watchdog/arm:
    post:
      tags: [ nodes ]
      operationId: armNodeWatchdog
      description: |-
        Re-arms a node’s watchdog. Responds once the operation has started.

        On the HTTP port, the caller must have the operator role.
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
                cluster: { description: the cluster name; required if several clusters have a node with the same name, type: string, minLength: 1 }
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
                  code: { type: string, description: "a stable code, listed in docs/audit.md" }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string, description: "a stable code, listed in docs/audit.md" }
                  sentence: { type: string }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/guests/start:
    post:
      tags: [ guests ]
      operationId: startGuest
      description: |-
        Starts a stopped guest that is set to start at boot, or that ran earlier and was not stopped by a person. Responds once the guest is running. For a guest in HA’s error state, responds at once with the code `starting`.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                by: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: "the caller’s name, which is recorded in the event history" }
                cluster: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: the configured cluster name }
                guest: { type: string, pattern: "^(?:qemu|lxc)\\/\\d{3,9}$", description: "the guest ID, such as `qemu/100` or `lxc/101`" }
              required: [ by, cluster, guest ]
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
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/guests/resume:
    post:
      tags: [ guests ]
      operationId: resumeGuest
      description: |-
        Resumes a VM that is paused or frozen by an I/O error, if its storage has recovered.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                by: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: "the caller’s name, which is recorded in the event history" }
                cluster: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: the configured cluster name }
                guest: { type: string, pattern: "^(?:qemu|lxc)\\/\\d{3,9}$", description: "the guest ID, such as `qemu/100` or `lxc/101`" }
              required: [ by, cluster, guest ]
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
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/guests/restart:
    post:
      tags: [ guests ]
      operationId: restartGuest
      description: |-
        Reboots a guest in which an application is down, even if restarts are not allowed for it. Responds with the code `restarting` once Proxmox has accepted the request.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                by: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: "the caller’s name, which is recorded in the event history" }
                cluster: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: the configured cluster name }
                guest: { type: string, pattern: "^(?:qemu|lxc)\\/\\d{3,9}$", description: "the guest ID, such as `qemu/100` or `lxc/101`" }
              required: [ by, cluster, guest ]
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
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/guests/reset:
    post:
      tags: [ guests ]
      operationId: resetGuest
      description: |-
        Resets a VM that is reported as hung and still shows no sign of life, even if `guests.recover` is off. Its unsaved data is lost. If its QEMU process is frozen, the VM is stopped and started, which applies its pending changes.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                by: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: "the caller’s name, which is recorded in the event history" }
                cluster: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: the configured cluster name }
                guest: { type: string, pattern: "^(?:qemu|lxc)\\/\\d{3,9}$", description: "the guest ID, such as `qemu/100` or `lxc/101`" }
              required: [ by, cluster, guest ]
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
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/applications:
    get:
      tags: [ applications ]
      operationId: applications
      description: Lists the applications of each guest, or why it is not watched. Clusters in which applications are neither discovered nor added are left out.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  guests:
                    type: array
                    items:
                      type: object
                      properties:
                        cluster: { type: string }
                        guest: { type: string, description: "the guest ID, such as `qemu/100`" }
                        title: { type: string }
                        address: { description: the address that is probed, type: string }
                        isAddressConfirmed: { type: boolean }
                        notWatched:
                          description: why none of its applications is watched
                          type: object
                          properties:
                            code: { type: string }
                            sentence: { type: string }
                          required: [ code, sentence ]
                        applications:
                          type: array
                          items:
                            type: object
                            properties:
                              id: { type: string, description: "unique within the guest, such as `8096`, `80/health` or `53/udp`; it never includes a query" }
                              title: { type: string }
                              protocol:
                                type: string
                                enum: [ http, https, tcp, dns ]
                              origin:
                                type: string
                                enum: [ found, added, configured, confirmed ]
                                description: "`confirmed` stands for an application that was found, and whose `choice` is `ring`"
                              choice:
                                type: string
                                enum: [ undecided, ring, warn ]
                                description: what its owner wants of a failure; it is kept while the application is not watched
                              state:
                                type: string
                                enum: [ up, failing, down, unknown, learning, ignored ]
                                description: "`failing` has not lasted long enough to be `down`, and `learning` has not responded for an hour yet"
                              isEssential: { type: boolean, description: whether its failure alone justifies a restart of the guest }
                              isUnanswered: { description: "set if it only warns, its owner has not chosen either way, and it can be confirmed now", type: boolean, const: true }
                              detail: { description: "the result of the last probe, or why there was none", type: string }
                              downSince: { type: string, format: date-time, description: a timestamp in UTC }
                              watchesOnly:
                                description: set if it responds with a redirect or a login prompt, as a proxy does while everything behind it is dead
                                type: string
                                enum: [ redirect, login ]
                              availability:
                                description: the last 30 days in UTC, oldest first
                                type: object
                                properties:
                                  ratio: { description: the share of the watched time without an outage, type: number }
                                  downMs: { type: number }
                                  days: { type: string, description: "one character a day: `+` up, `~` down for less than an hour, `-` down, `?` not watched" }
                                required: [ downMs, days ]
                              downAfterMs: { description: "how long it may be off, if that is more than the usual six minutes", type: number }
                              isDownAfterConfigured: { description: whether only the configuration can change `downAfterMs`, type: boolean }
                            required: [ id, title, protocol, origin, choice, state, isEssential ]
                        downAfterMs: { description: the guest’s `downAfter` in the configuration, type: number }
                        restart:
                          type: object
                          properties:
                            isAllowed: { type: boolean }
                            isConfigured: { type: boolean, description: whether the configuration sets `isAllowed` }
                            canBeAllowed: { description: "set if restarts are not allowed yet, and would be possible", type: boolean, const: true }
                            marksDnsEssential: { description: set if allowing restarts would mark the guest’s DNS as essential, type: boolean, const: true }
                            hold:
                              description: why the guest would not be restarted
                              type: object
                              properties:
                                code: { type: string }
                                sentence: { type: string }
                              required: [ code, sentence ]
                            stage:
                              description: how far the restart of the current outage is
                              type: string
                              enum: [ announced, cancelled, sent, failed ]
                            since: { description: when that stage began, type: string, format: date-time }
                            due: { description: when an announced restart is due; missing while something holds it, type: string, format: date-time }
                            failure: { description: why the restart has failed, type: string }
                          required: [ isAllowed, isConfigured ]
                      required: [ cluster, guest, title, isAddressConfirmed, applications, restart ]
                  firstScan:
                    type: object
                    properties:
                      scannedGuests: { type: integer }
                      totalGuests: { type: integer, description: 0 until Proxmox has been read }
                    required: [ scannedGuests, totalGuests ]
                    description: present until the first scan has ended, whose applications are watched at once
                required: [ guests ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/applications/choices:
    post:
      tags: [ applications ]
      operationId: chooseApplication
      description: |-
        Adds, confirms, renames, marks, deletes or stops watching an application of a guest, or allows restarts of the guest. `watch` undoes `stop-watching`, and restores the earlier choice. `confirm` undoes it too, and lets the application ring.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                by: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: "the caller’s name, which is recorded in the event history" }
                cluster: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: the configured cluster name }
                guest: { type: string, pattern: "^(?:qemu|lxc)\\/\\d{3,9}$", description: "the guest ID, such as `qemu/100` or `lxc/101`" }
                choice:
                  oneOf:
                    - type: object
                      properties:
                        do: { type: string, const: add }
                        protocol:
                          default: http
                          type: string
                          enum: [ http, https, tcp, dns ]
                        port: { type: integer, minimum: 1, maximum: 65535 }
                        path: { default: /, type: string, pattern: "^\\/[\\x21-\\x7e]{0,200}$" }
                        name: { type: string, pattern: "^[^\\p{C}\\p{Zl}\\p{Zp}]{1,60}$" }
                      required: [ do, port ]
                      additionalProperties: false
                    - type: object
                      properties:
                        do:
                          type: string
                          enum: [ confirm, unconfirm, stop-watching, watch, delete ]
                        id: { type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$", description: the ID of one of the guest’s applications }
                      required: [ do, id ]
                      additionalProperties: false
                    - type: object
                      properties:
                        do: { type: string, const: rename }
                        id: { type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$", description: the ID of one of the guest’s applications }
                        name: { type: string, pattern: "^[^\\p{C}\\p{Zl}\\p{Zp}]{1,60}$" }
                      required: [ do, id ]
                      additionalProperties: false
                    - type: object
                      properties:
                        do: { type: string, const: mark-essential }
                        id: { type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$", description: the ID of one of the guest’s applications }
                        isEssential: { type: boolean }
                      required: [ do, id, isEssential ]
                      additionalProperties: false
                    - type: object
                      properties:
                        do: { type: string, const: allow-restart }
                        isAllowed: { type: boolean }
                      required: [ do, isAllowed ]
                      additionalProperties: false
                    - type: object
                      properties:
                        do: { type: string, const: set-down-after }
                        id: { type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$", description: the ID of one of the guest’s applications }
                        downAfterMs: { description: how long it may be off; leave it out to return to six minutes, type: integer, minimum: 360000, maximum: 2592000000 }
                      required: [ do, id ]
                      additionalProperties: false
              required: [ by, cluster, guest, choice ]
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
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/applications/confirm-all:
    post:
      tags: [ applications ]
      operationId: confirmApplications
      description: |-
        Confirms all applications that have `isUnanswered`. It never changes how one is probed.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                by: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: "the caller’s name, which is recorded in the event history" }
                answers:
                  description: choices for exactly these found applications instead; if one is refused, nothing changes
                  type: array
                  items:
                    type: object
                    properties:
                      cluster: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: the configured cluster name }
                      guest: { type: string, pattern: "^(?:qemu|lxc)\\/\\d{3,9}$", description: "the guest ID, such as `qemu/100` or `lxc/101`" }
                      id: { type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$", description: the ID of one of the guest’s applications }
                      rings: { type: boolean }
                    required: [ cluster, guest, id, rings ]
                    additionalProperties: false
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
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/applications/allow-restarts:
    post:
      tags: [ applications ]
      operationId: allowRestarts
      description: |-
        Allows restarts for dead applications in several guests. If that is refused for one, nothing changes.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                by: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: "the caller’s name, which is recorded in the event history" }
                guests:
                  type: array
                  items:
                    type: object
                    properties:
                      cluster: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$", description: the configured cluster name }
                      guest: { type: string, pattern: "^(?:qemu|lxc)\\/\\d{3,9}$", description: "the guest ID, such as `qemu/100` or `lxc/101`" }
                    required: [ cluster, guest ]
                    additionalProperties: false
              required: [ by, guests ]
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
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  code: { type: string }
                  sentence: { type: string }
                  operation: { description: "the ID of the power operation for this request, if one has started", type: string }
                  hasWarning: { description: "set if the request has succeeded, but `sentence` includes a warning", type: boolean }
                required: [ ok, code, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/what-if:
    get:
      tags: [ what-if ]
      operationId: whatIfAll
      description: |-
        Predicts what would happen if each host failed now, with the most severe results first. Nothing is changed.

        On the HTTP port, the caller must be logged in or connect from localhost.
      parameters:
        - name: fresh
          in: query
          required: false
          description: read the HA rules, bridges and guest configurations again, instead of using the data from the last poll
          schema:
            type: string
            enum: [ "true", "false" ]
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
                        host: { type: string }
                        severity:
                          type: string
                          enum: [ ok, info, warning, critical ]
                          description: the highest severity in `lines`
                        summary: { type: string, description: a one-line summary for use in host lists }
                        lines:
                          type: array
                          items:
                            type: object
                            properties:
                              topic:
                                type: string
                                enum: [ power, quorum, ceph, storage, guests, watchdog ]
                              severity:
                                type: string
                                enum: [ ok, info, warning, critical ]
                              sentence: { type: string }
                              risk: { description: the code of the risk that the line describes, type: string }
                            required: [ topic, severity, sentence ]
                        risks:
                          type: array
                          items:
                            type: object
                            properties:
                              id: { type: string, description: the name under which the risk can be accepted }
                              code: { type: string, description: a stable code }
                              severity:
                                type: string
                                enum: [ info, warning, critical ]
                              subjects:
                                type: array
                                items: { type: string }
                                description: the hosts, guests, UPSes or clusters that it concerns
                              sentence: { type: string, description: what would happen }
                              remedy: { type: string }
                              command: { description: the command that removes the risk, type: string }
                              isLimit: { description: "true if it takes more hardware, another layout or act mode to remove it", type: boolean }
                              accepted: { description: true if the owner has accepted it, type: boolean }
                            required: [ id, code, severity, subjects, sentence ]
                          description: the other risks of the host, accepted or not
                        unseen:
                          type: array
                          items: { type: string }
                          description: information that was unavailable for the prediction
                        recovery:
                          type: object
                          properties:
                            outcome:
                              type: string
                              enum: [ power-cycle, delayed, blocked, already-down ]
                            noticeMs: { type: number, description: the time from the failure until the host is considered down }
                            backMs: { description: "the time from the failure until the host is back online, assuming that nothing delays the power cycle", type: number }
                            isMeasured: { type: boolean, description: "true if the boot time was measured, false if the configured limit was used instead" }
                            outlets:
                              type: array
                              items: { type: string }
                            holds:
                              type: array
                              items:
                                type: object
                                properties:
                                  code: { type: string }
                                  sentence: { type: string }
                                required: [ code, sentence ]
                              description: the safety guards that would block the power cycle
                          required: [ outcome, noticeMs, isMeasured, outlets, holds ]
                        quorum:
                          description: whether the cluster would keep quorum; omitted unless the host is part of a multi-node cluster
                          type: string
                          enum: [ holds, lost, unknown ]
                        ceph:
                          type: string
                          enum: [ writable, blocked, unknown ]
                        guests:
                          type: array
                          items:
                            type: object
                            properties:
                              id: { type: string }
                              name: { type: string }
                              outcome:
                                type: string
                                enum: [ restarts, uncertain, not-restarted, waits, stays-off ]
                                description: what would happen to the guest; without HA, this is `waits` (down until its node is back) or `stays-off` (neither Proxmox nor the watchdog would start it)
                              target: { description: "the node on which HA would start the guest, if that can be predicted", type: string }
                              reason: { type: string }
                              replicaAgeMs: { description: the age of the replica from which the guest would start, type: number }
                            required: [ id, name, outcome ]
                      required: [ host, severity, summary, lines, risks, unseen, recovery, guests ]
                required: [ hosts ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/report:
    get:
      tags: [ report ]
      operationId: report
      description: |-
        The weekly report as of now. Nothing is sent or changed.

        On the HTTP port, the caller must be logged in or connect from localhost.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  title: { type: string }
                  attention:
                    readOnly: true
                    description: what needs attention, the most severe first
                    type: array
                    items: { type: string }
                  unknown:
                    readOnly: true
                    description: what could not be checked
                    type: array
                    items: { type: string }
                  riskIds:
                    readOnly: true
                    description: the names of the risks under `attention`
                    type: array
                    items: { type: string }
                  risks:
                    type: array
                    items:
                      type: object
                      properties:
                        id: { type: string }
                        sentence: { type: string }
                      required: [ id, sentence ]
                    description: the entries of `attention` that are risks, each with its name
                  ignored:
                    readOnly: true
                    description: the alerts that are ignored, silenced or disabled, but whose cause is present
                    type: array
                    items: { type: string }
                  summary:
                    readOnly: true
                    description: lines about recovery, batteries, backups, updates and the last seven days
                    type: array
                    items: { type: string }
                required: [ title, attention, unknown, riskIds, risks, ignored, summary ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/dry-run:
    get:
      tags: [ dry-run ]
      operationId: dryRunRecord
      description: How long the watchdog has watched in dry-run mode, and what it would have done.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  record:
                    description: missing if the configured mode is `act`
                    type: object
                    properties:
                      watchedMs: { type: number, description: "the time in dry-run mode that the event history covers, less known stops" }
                      summary: { type: string, description: "the days watched, and a count of what the watchdog would have done" }
                      decisions:
                        readOnly: true
                        description: the latest decisions, each with what happened instead, oldest first
                        type: array
                        items: { type: string }
                    required: [ watchedMs, summary, decisions ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/what-if/{host}/cut:
    get:
      tags: [ what-if ]
      operationId: cutWarnings
      description: |-
        Names the guests that would lose power with a host. Nothing is changed.

        On the HTTP port, the caller must be logged in or connect from localhost.
      parameters:
        - name: host
          in: path
          required: true
          schema: { type: string }
        - name: test
          in: query
          required: false
          description: also recommend a test of the outlet
          schema:
            type: string
            enum: [ "true", "false" ]
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  warnings:
                    readOnly: true
                    type: array
                    items: { type: string }
                required: [ warnings ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/what-if/{host}:
    get:
      tags: [ what-if ]
      operationId: whatIf
      description: |-
        Predicts what would happen to a host, its cluster and its guests if it failed now. Nothing is changed.

        On the HTTP port, the caller must be logged in or connect from localhost.
      parameters:
        - name: host
          in: path
          required: true
          schema: { type: string }
        - name: fresh
          in: query
          required: false
          description: read the HA rules, bridges and guest configurations again, instead of using the data from the last poll
          schema:
            type: string
            enum: [ "true", "false" ]
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  host: { type: string }
                  severity:
                    type: string
                    enum: [ ok, info, warning, critical ]
                    description: the highest severity in `lines`
                  summary: { type: string, description: a one-line summary for use in host lists }
                  lines:
                    type: array
                    items:
                      type: object
                      properties:
                        topic:
                          type: string
                          enum: [ power, quorum, ceph, storage, guests, watchdog ]
                        severity:
                          type: string
                          enum: [ ok, info, warning, critical ]
                        sentence: { type: string }
                        risk: { description: the code of the risk that the line describes, type: string }
                      required: [ topic, severity, sentence ]
                  risks:
                    type: array
                    items:
                      type: object
                      properties:
                        id: { type: string, description: the name under which the risk can be accepted }
                        code: { type: string, description: a stable code }
                        severity:
                          type: string
                          enum: [ info, warning, critical ]
                        subjects:
                          type: array
                          items: { type: string }
                          description: the hosts, guests, UPSes or clusters that it concerns
                        sentence: { type: string, description: what would happen }
                        remedy: { type: string }
                        command: { description: the command that removes the risk, type: string }
                        isLimit: { description: "true if it takes more hardware, another layout or act mode to remove it", type: boolean }
                        accepted: { description: true if the owner has accepted it, type: boolean }
                      required: [ id, code, severity, subjects, sentence ]
                    description: the other risks of the host, accepted or not
                  unseen:
                    type: array
                    items: { type: string }
                    description: information that was unavailable for the prediction
                  recovery:
                    type: object
                    properties:
                      outcome:
                        type: string
                        enum: [ power-cycle, delayed, blocked, already-down ]
                      noticeMs: { type: number, description: the time from the failure until the host is considered down }
                      backMs: { description: "the time from the failure until the host is back online, assuming that nothing delays the power cycle", type: number }
                      isMeasured: { type: boolean, description: "true if the boot time was measured, false if the configured limit was used instead" }
                      outlets:
                        type: array
                        items: { type: string }
                      holds:
                        type: array
                        items:
                          type: object
                          properties:
                            code: { type: string }
                            sentence: { type: string }
                          required: [ code, sentence ]
                        description: the safety guards that would block the power cycle
                    required: [ outcome, noticeMs, isMeasured, outlets, holds ]
                  quorum:
                    description: whether the cluster would keep quorum; omitted unless the host is part of a multi-node cluster
                    type: string
                    enum: [ holds, lost, unknown ]
                  ceph:
                    type: string
                    enum: [ writable, blocked, unknown ]
                  guests:
                    type: array
                    items:
                      type: object
                      properties:
                        id: { type: string }
                        name: { type: string }
                        outcome:
                          type: string
                          enum: [ restarts, uncertain, not-restarted, waits, stays-off ]
                          description: what would happen to the guest; without HA, this is `waits` (down until its node is back) or `stays-off` (neither Proxmox nor the watchdog would start it)
                        target: { description: "the node on which HA would start the guest, if that can be predicted", type: string }
                        reason: { type: string }
                        replicaAgeMs: { description: the age of the replica from which the guest would start, type: number }
                      required: [ id, name, outcome ]
                required: [ host, severity, summary, lines, risks, unseen, recovery, guests ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/guest-watchdog:
    get:
      tags: [ guest-watchdog ]
      operationId: guestWatchdog
      description: |-
        Inspects a VM’s watchdog. Takes a few seconds.

        On the HTTP port, the caller must be logged in or connect from localhost.
      parameters:
        - name: guest
          in: query
          required: true
          description: the guest’s name, its VMID, or an ID such as qemu/100
          schema: { type: string, minLength: 1, maxLength: 200 }
        - name: cluster
          in: query
          required: false
          description: the cluster name; required if the guest’s name or ID exists in more than one cluster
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
                    description: the VM’s current watchdog device
                    type: object
                    properties:
                      model: { type: string }
                      action:
                        type: string
                        enum: [ reset, shutdown, poweroff, pause, debug, none ]
                    required: [ model, action ]
                  pending:
                    description: the pending change that will take effect when the VM next starts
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
                  trouble: { description: why the guest’s operating system could not be inspected, type: string }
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
                  untestable: { description: why the VM’s watchdog cannot be tested right now, type: string }
                required: [ cluster, guest, name, node, verdict, sentence, resets ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/guest-watchdog/enable:
    post:
      tags: [ guest-watchdog ]
      operationId: enableGuestWatchdog
      description: |-
        Adds an i6300esb watchdog device to a VM. The VM is not restarted.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                guest: { type: string, minLength: 1, maxLength: 200, description: "the guest’s name, its VMID, or an ID such as qemu/100" }
                cluster: { description: the cluster name; required if the guest’s name or ID exists in more than one cluster, type: string, minLength: 1, maxLength: 200 }
                by: { type: string, minLength: 1, maxLength: 200 }
                action:
                  description: the action to take when the VM’s watchdog expires; defaults to the current action, or `reset` if there is none
                  type: string
                  enum: [ reset, shutdown, poweroff, pause, debug, none ]
                inside: { default: false, description: also configure systemd in the guest to feed the watchdog, type: boolean }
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
                    description: the VM’s current watchdog device
                    type: object
                    properties:
                      model: { type: string }
                      action:
                        type: string
                        enum: [ reset, shutdown, poweroff, pause, debug, none ]
                    required: [ model, action ]
                  pending:
                    description: the pending change that will take effect when the VM next starts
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
                  trouble: { description: why the guest’s operating system could not be inspected, type: string }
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
                  untestable: { description: why the VM’s watchdog cannot be tested right now, type: string }
                required: [ cluster, guest, name, node, verdict, sentence, resets ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/guest-watchdog/disable:
    post:
      tags: [ guest-watchdog ]
      operationId: disableGuestWatchdog
      description: |-
        Removes a VM’s watchdog. The VM is not restarted.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                guest: { type: string, minLength: 1, maxLength: 200, description: "the guest’s name, its VMID, or an ID such as qemu/100" }
                cluster: { description: the cluster name; required if the guest’s name or ID exists in more than one cluster, type: string, minLength: 1, maxLength: 200 }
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
                    description: the VM’s current watchdog device
                    type: object
                    properties:
                      model: { type: string }
                      action:
                        type: string
                        enum: [ reset, shutdown, poweroff, pause, debug, none ]
                    required: [ model, action ]
                  pending:
                    description: the pending change that will take effect when the VM next starts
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
                  trouble: { description: why the guest’s operating system could not be inspected, type: string }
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
                  untestable: { description: why the VM’s watchdog cannot be tested right now, type: string }
                required: [ cluster, guest, name, node, verdict, sentence, resets ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/guest-watchdog/test:
    post:
      tags: [ guest-watchdog ]
      operationId: testGuestWatchdog
      description: |-
        Crashes a VM’s kernel to test its watchdog. Responds once the test has started.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                guest: { type: string, minLength: 1, maxLength: 200, description: "the guest’s name, its VMID, or an ID such as qemu/100" }
                cluster: { description: the cluster name; required if the guest’s name or ID exists in more than one cluster, type: string, minLength: 1, maxLength: 200 }
                by: { type: string, minLength: 1, maxLength: 200 }
                confirm: { type: string, minLength: 1, maxLength: 200, description: "the VM’s name, as confirmation" }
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
        Returns the progress or result of a VM’s most recent watchdog test.

        On the HTTP port, the caller must be logged in or connect from localhost.
      parameters:
        - name: guest
          in: query
          required: true
          description: the guest’s name, its VMID, or an ID such as qemu/100
          schema: { type: string, minLength: 1, maxLength: 200 }
        - name: cluster
          in: query
          required: false
          description: the cluster name; required if the guest’s name or ID exists in more than one cluster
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
      description: The schedule of rolling host updates, and the active or most recent run.
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  schedule:
                    description: the update schedule; omitted if updates are not configured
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
                      opens: { description: when the next update window opens; omitted if an update can start now, $ref: "#/components/schemas/Future" }
                    required: [ hosts, automatic, windows ]
                  run:
                    description: the active run, or the most recent one if none is active
                    type: object
                    properties:
                      id: { type: string }
                      kind:
                        description: the type of run; tests and drains do not install any packages
                        type: string
                        enum: [ update, recovery-test, load-test, timer-test, drain ]
                      by: { type: string }
                      state:
                        type: string
                        enum: [ running, waiting, paused, stopped, aborting, aborted, finished ]
                        description: a `waiting` run continues automatically; a run that is `paused` (by an operator) or `stopped` (by a failure) must be continued with `resume`
                      code: { description: "why the run is waiting, paused or stopped", type: string }
                      sentence: { type: string, description: "what the run is doing, or how it ended" }
                      securityOnly: { type: boolean }
                      started: { $ref: "#/components/schemas/Past" }
                      ended: { $ref: "#/components/schemas/Past" }
                      leftMs: { description: "the remaining time, estimated from the hosts that have already finished", type: number }
                      leftovers:
                        readOnly: true
                        description: the temporary changes that an active run has not undone yet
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
                            condition:
                              description: "the state of the host if its step does not tell: during a power cycle, or after the run has stopped"
                              type: string
                              enum: [ power-cycling, not-back, booted, in-service ]
                            tookMs: { description: "how long the update took, once it has finished", type: number }
                            result:
                              type: string
                              enum: [ not-updated, incomplete, updated, up-to-date ]
                              description: the result of the host’s update; `incomplete` means that the host may have been changed but was not checked afterwards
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
                            test:
                              description: the host’s recovery test or load test, if the run includes one
                              type: object
                              properties:
                                stage: { description: the current step of the test; omitted while guests are being moved and after the test has ended, type: string }
                                passed: { description: whether the test passed; omitted if it has no result yet or was aborted, type: boolean }
                                code: { type: string }
                            notes:
                              readOnly: true
                              type: array
                              items: { type: string }
                          required: [ host, step, since, result, rebootReasons, guests, notes ]
                        description: the hosts, in update order
                    required: [ id, by, state, sentence, securityOnly, started, leftovers, hosts ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/updates/history:
    get:
      tags: [ updates ]
      operationId: updateHistory
      description: Recent rolling updates, newest first.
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
                        kind:
                          description: the type of run; tests and drains do not install any packages
                          type: string
                          enum: [ update, recovery-test, load-test, timer-test, drain ]
                        by: { type: string }
                        state:
                          type: string
                          enum: [ running, waiting, paused, stopped, aborting, aborted, finished ]
                          description: a `waiting` run continues automatically; a run that is `paused` (by an operator) or `stopped` (by a failure) must be continued with `resume`
                        code: { description: "why the run is waiting, paused or stopped", type: string }
                        sentence: { type: string, description: "what the run is doing, or how it ended" }
                        securityOnly: { type: boolean }
                        started: { $ref: "#/components/schemas/Past" }
                        ended: { $ref: "#/components/schemas/Past" }
                        leftMs: { description: "the remaining time, estimated from the hosts that have already finished", type: number }
                        leftovers:
                          readOnly: true
                          description: the temporary changes that an active run has not undone yet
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
                              condition:
                                description: "the state of the host if its step does not tell: during a power cycle, or after the run has stopped"
                                type: string
                                enum: [ power-cycling, not-back, booted, in-service ]
                              tookMs: { description: "how long the update took, once it has finished", type: number }
                              result:
                                type: string
                                enum: [ not-updated, incomplete, updated, up-to-date ]
                                description: the result of the host’s update; `incomplete` means that the host may have been changed but was not checked afterwards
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
                              test:
                                description: the host’s recovery test or load test, if the run includes one
                                type: object
                                properties:
                                  stage: { description: the current step of the test; omitted while guests are being moved and after the test has ended, type: string }
                                  passed: { description: whether the test passed; omitted if it has no result yet or was aborted, type: boolean }
                                  code: { type: string }
                              notes:
                                readOnly: true
                                type: array
                                items: { type: string }
                            required: [ host, step, since, result, rebootReasons, guests, notes ]
                          description: the hosts, in update order
                      required: [ id, by, state, sentence, securityOnly, started, leftovers, hosts ]
                required: [ runs ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/updates/plan:
    post:
      tags: [ updates ]
      operationId: planUpdate
      description: |-
        Shows what a rolling update would do, and what would block it. Runs `apt-get update` on the hosts, which may take minutes.

        On the HTTP port, the caller must have the operator role.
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
                now: { description: do not wait for an update window, type: boolean }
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
                  takesMs: { type: number, description: a rough estimate of the total duration }
                  objections:
                    readOnly: true
                    type: array
                    items:
                      type: object
                      properties:
                        code: { type: string }
                        sentence: { type: string }
                        lasting: { description: "true if this problem is not expected to clear by itself, so the update does not wait for it", type: boolean }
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
                          description: the packages to update; omitted if the host could not be checked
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
                              lasting: { description: "true if this problem is not expected to clear by itself, so the update does not wait for it", type: boolean }
                            required: [ code, sentence ]
                        warnings:
                          readOnly: true
                          type: array
                          items: { type: string }
                      required: [ host, canary, runsWatchdog, rebootReasons, guests, steps, takesMs, objections, warnings ]
                required: [ securityOnly, startsInMs, takesMs, objections, hosts ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/recovery-tests/plan:
    post:
      tags: [ recovery-tests ]
      operationId: planProof
      description: |-
        Shows what a recovery test of a host would do, and what would block it, without changing anything.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                host: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                byLoad: { description: "only check that the outlet’s power draw rises under CPU load, without cutting power", type: boolean }
                drain: { description: "with `byLoad`: move the guests off the host first, as a recovery test always does", type: boolean }
                timer: { description: enable and test the host’s hardware timer instead of its outlet, type: boolean }
                acceptRisk: { description: "turn off the outlet even if it is unverified, at the risk of cutting power to another machine", type: boolean }
              required: [ host ]
              additionalProperties: false
      responses:
        "200":
          description: Success.
          content:
            application/json:
              schema:
                type: object
                properties:
                  kind:
                    type: string
                    enum: [ recovery-test, load-test, timer-test ]
                  host: { type: string }
                  objections:
                    readOnly: true
                    description: the problems that block the test; the test can start only if this list is empty
                    type: array
                    items:
                      type: object
                      properties:
                        code: { type: string }
                        sentence: { type: string }
                        lasting: { description: "true if this problem is not expected to clear by itself, so the update does not wait for it", type: boolean }
                      required: [ code, sentence ]
                  warnings:
                    readOnly: true
                    type: array
                    items: { type: string }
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
                    items: { type: string }
                  takesMs: { type: number, description: a rough estimate of the total duration }
                required: [ kind, host, objections, warnings, guests, steps, takesMs ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/recovery-tests/run:
    post:
      tags: [ recovery-tests ]
      operationId: runProof
      description: |-
        Moves the guests off a host, power-cycles it and moves them back. Use the update endpoints to monitor, pause or abort the test.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                host: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                byLoad: { description: "only check that the outlet’s power draw rises under CPU load, without cutting power", type: boolean }
                drain: { description: "with `byLoad`: move the guests off the host first, as a recovery test always does", type: boolean }
                timer: { description: enable and test the host’s hardware timer instead of its outlet, type: boolean }
                acceptRisk: { description: "turn off the outlet even if it is unverified, at the risk of cutting power to another machine", type: boolean }
                by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
              required: [ host, by ]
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
          description: The request was refused. The `ok` field in the response is false.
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
  /api/v1/hardware-timer:
    post:
      tags: [ hardware-timer ]
      operationId: hardwareTimer
      description: |-
        Reads the hardware timer of a node, and enables or disables it from the next boot.

        On the HTTP port, the caller must have the operator role.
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
                host: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                change:
                  description: "default: only look"
                  type: string
                  enum: [ enable, disable ]
              required: [ by, host ]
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
                    enum: [ off, pending, active, ending, fallback, braked, disarmed, unknown ]
                    description: see docs/hardware-timer.md
                  name: { description: the timer and its driver; omitted if none was found, type: string }
                  problem: { description: why the node has gone back to softdog, type: string }
                  objection: { description: why the timer cannot be enabled, type: string }
                  needsTest: { type: boolean, description: "true if the node can take HA services, so that only a test can enable the timer" }
                  proof:
                    description: the Unix time and result of the test
                    type: object
                    properties:
                      atMs: { type: number }
                      resetMs: { type: number }
                    required: [ atMs, resetMs ]
                  selfReset: { description: as in the status of the host, type: string }
                required: [ state, needsTest ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/maintenance/drain:
    post:
      tags: [ maintenance ]
      operationId: drainHost
      description: |-
        Puts a host into maintenance and moves its guests away. It is safe to shut down while the run in `/api/v1/updates` has the code `drained`. The guests move back when the maintenance ends.

        On the HTTP port, the caller must have the operator role.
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
                host: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                forMs: { description: "how long the maintenance lasts; default: until it is ended", type: integer, minimum: 1000, maximum: 31622400000 }
                reason: { default: by hand, type: string, minLength: 1, maxLength: 500, pattern: "^\\P{Cc}*$" }
              required: [ by, host ]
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
          description: The request was refused. The `ok` field in the response is false.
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
  /api/v1/updates/run:
    post:
      tags: [ updates ]
      operationId: runUpdate
      description: |-
        Starts a rolling update.

        On the HTTP port, the caller must have the operator role.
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
                now: { description: do not wait for an update window, type: boolean }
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
          description: The request was refused. The `ok` field in the response is false.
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
        Pauses the update. A migration, upgrade or reboot that is already in progress will be allowed to finish.

        On the HTTP port, the caller must have the operator role.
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
          description: The request was refused. The `ok` field in the response is false.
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
        Resumes a paused or stopped update.

        On the HTTP port, the caller must have the operator role.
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
                now: { description: do not wait for an update window, type: boolean }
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
          description: The request was refused. The `ok` field in the response is false.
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
        Puts the current host back into service and aborts the update.

        On the HTTP port, the caller must have the operator role.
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
                force: { description: abort the run immediately without undoing its changes, type: boolean }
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
          description: The request was refused. The `ok` field in the response is false.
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
        Returns the guests as an Ansible inventory, in patching order.

        On the HTTP port, the caller must have the operator role.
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
      description: Lists recent guest patching runs, newest first.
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
                        by: { description: "the token that reported the run, if it came from another machine", type: string }
                        playbook: { type: string }
                        state:
                          type: string
                          enum: [ running, succeeded, failed ]
                        started: { $ref: "#/components/schemas/Past" }
                        reported: { description: "when the run last reported progress; for a finished run, this is its end time", $ref: "#/components/schemas/Past" }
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
                              step: { description: the Ansible task that is running or has failed, type: string, minLength: 1, maxLength: 200, pattern: "^\\P{Cc}*$" }
                              error: { type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$" }
                              packages: { description: the number of packages to update, type: integer, minimum: 0 }
                              held: { description: the number of packages that apt held back, type: integer, minimum: 0 }
                              reboot:
                                type: string
                                enum: [ done, due ]
                              wayBack: { description: instructions for rolling back the guest, type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$" }
                              skipped: { description: why the guest cannot be patched, type: string, minLength: 1, maxLength: 200, pattern: "^\\P{Cc}*$" }
                            required: [ name, state ]
                      required: [ id, state, started, reported, sentence, guests ]
                required: [ runs ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/patching/reports:
    post:
      tags: [ patching ]
      operationId: reportPatching
      description: |-
        Records the progress of an Ansible run. A single summary notification is sent when the run finishes.

        On the HTTP port, the caller must have the operator role.
      security:
        - token: [ operator ]
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              properties:
                run: { type: string, pattern: "^[\\w-]{1,64}$" }
                by: { type: string, pattern: "^[\\w.:@-]{1,64}$" }
                playbook: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                guests:
                  default: []
                  description: the guests whose state has changed
                  type: array
                  items:
                    type: object
                    properties:
                      name: { type: string, minLength: 1, maxLength: 255, pattern: "^\\P{Cc}*$" }
                      state:
                        type: string
                        enum: [ waiting, running, updated, unchanged, failed, rolled-back, unknown, skipped ]
                      step: { description: the Ansible task that is running or has failed, type: string, minLength: 1, maxLength: 200, pattern: "^\\P{Cc}*$" }
                      error: { type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$" }
                      packages: { description: the number of packages to update, type: integer, minimum: 0 }
                      held: { description: the number of packages that apt held back, type: integer, minimum: 0 }
                      reboot:
                        type: string
                        enum: [ done, due ]
                      wayBack: { description: instructions for rolling back the guest, type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$" }
                      skipped: { description: why the guest cannot be patched, type: string, minLength: 1, maxLength: 200, pattern: "^\\P{Cc}*$" }
                    required: [ name, state ]
                    additionalProperties: false
                ended: { type: boolean }
                error: { description: why the run stopped before the playbook finished, type: string, minLength: 1, maxLength: 600, pattern: "^\\P{Cc}*$" }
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
          description: The request was refused. The `ok` field in the response is false.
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
        Takes a snapshot of a guest or finds a verified backup (`protect`), rolls the guest back (`roll-back`), or removes the pre-patch snapshots (`release`). Responds once the Proxmox task has finished.

        On the HTTP port, the caller must have the operator role.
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
                  rollsBack: { description: whether the guest may be rolled back automatically, type: boolean }
                  runsWatchdog: { type: boolean }
                required: [ ok, sentence ]
        "409":
          description: The request was refused. The `ok` field in the response is false.
          content:
            application/json:
              schema:
                type: object
                properties:
                  ok: { type: boolean }
                  sentence: { type: string }
                  snapshot: { type: string }
                  wayBack: { type: string }
                  rollsBack: { description: whether the guest may be rolled back automatically, type: boolean }
                  runsWatchdog: { type: boolean }
                required: [ ok, sentence ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/ups:
    get:
      tags: [ ups ]
      operationId: ups
      description: The status of each UPS, the progress of the current power failure, and past power failures.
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
                        since: { description: when the UPS switched to its current power source, $ref: "#/components/schemas/Past" }
                        heard: { type: boolean, description: whether the UPS responded recently }
                        why: { description: why the UPS is not responding, type: string }
                        status:
                          type: array
                          items: { type: string }
                          description: the NUT status flags, such as OL, OB and LB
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
                      started: { type: string, format: date-time, description: a timestamp in UTC }
                      ended: { type: string, format: date-time, description: a timestamp in UTC }
                      stage:
                        type: string
                        enum: [ on-battery, returning, over ]
                        description: the overall state of the power failure
                      dryRun: { type: boolean }
                      stages:
                        type: array
                        items:
                          type: object
                          properties:
                            name: { type: string }
                            postponedTo: { description: "when the stage begins, if an operator has postponed it", $ref: "#/components/schemas/Future" }
                            begun: { $ref: "#/components/schemas/Past" }
                            why: { type: string }
                            committed: { type: boolean, description: whether the stage will be completed even if mains power returns }
                            finished: { $ref: "#/components/schemas/Past" }
                            waits: { description: why this shutdown stage is deferred until the final stage, type: string }
                          required: [ name, committed ]
                        description: the stages of the power failure plan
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
                      report: { description: "a summary of the power failure, available after it ends", type: string }
                      story:
                        type: array
                        items:
                          type: object
                          properties:
                            at: { type: string, format: date-time, description: a timestamp in UTC }
                            sentence: { type: string }
                          required: [ at, sentence ]
                    required: [ id, started, stage, dryRun, stages, hosts, guests, clusters, story ]
                  ended:
                    type: array
                    items:
                      type: object
                      properties:
                        id: { type: string }
                        started: { type: string, format: date-time, description: a timestamp in UTC }
                        ended: { type: string, format: date-time, description: a timestamp in UTC }
                        stage:
                          type: string
                          enum: [ on-battery, returning, over ]
                          description: the overall state of the power failure
                        dryRun: { type: boolean }
                        stages:
                          type: array
                          items:
                            type: object
                            properties:
                              name: { type: string }
                              postponedTo: { description: "when the stage begins, if an operator has postponed it", $ref: "#/components/schemas/Future" }
                              begun: { $ref: "#/components/schemas/Past" }
                              why: { type: string }
                              committed: { type: boolean, description: whether the stage will be completed even if mains power returns }
                              finished: { $ref: "#/components/schemas/Past" }
                              waits: { description: why this shutdown stage is deferred until the final stage, type: string }
                            required: [ name, committed ]
                          description: the stages of the power failure plan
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
                        report: { description: "a summary of the power failure, available after it ends", type: string }
                        story:
                          type: array
                          items:
                            type: object
                            properties:
                              at: { type: string, format: date-time, description: a timestamp in UTC }
                              sentence: { type: string }
                            required: [ at, sentence ]
                      required: [ id, started, stage, dryRun, stages, hosts, guests, clusters, story ]
                    description: past power failures, newest first
                required: [ configured, units, ended ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/ups/look:
    post:
      tags: [ ups ]
      operationId: lookAtUps
      description: |-
        Polls every UPS now, for example after upsmon detects a change. The request only triggers a poll; the watchdog acts on the UPS readings.

        On the HTTP port, the caller must have the operator role.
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
        Checks access to every UPS, API, shell and power device that the power failure plan needs, without changing anything.

        On the HTTP port, the caller must have the operator role.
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
                        about: { type: string, description: "the UPS, cluster or host that was checked" }
                        result:
                          type: string
                          enum: [ ok, hint, failed ]
                        sentence: { type: string }
                        risk: { description: "the ID of the risk, if the result is one", type: string }
                      required: [ about, result, sentence ]
                required: [ parts ]
        default: { $ref: "#/components/responses/Error" }
  /api/v1/ups/commands:
    get:
      tags: [ ups ]
      operationId: upsCommands
      description: |-
        Lists the NUT instant commands that a UPS supports.

        On the HTTP port, the caller must be logged in or connect from localhost.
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
          description: The request was refused. The `ok` field in the response is false.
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
        Runs a command on a UPS, such as a battery test, and waits for the UPS driver to accept it.

        On the HTTP port, the caller must have the operator role.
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
          description: The request was refused. The `ok` field in the response is false.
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
        Sets a UPS variable and waits for the UPS driver to accept the value.

        On the HTTP port, the caller must have the operator role.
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
          description: The request was refused. The `ok` field in the response is false.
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
        Sets the forced shutdown (FSD) flag of a UPS in upsd. Every system that monitors the UPS will shut down immediately, even on mains power.

        On the HTTP port, the caller must have the operator role.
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
          description: The request was refused. The `ok` field in the response is false.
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
        The caller’s identity and permissions, and the available login methods. Does not require authentication.

        Available only on the HTTP port.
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

        Available only on the HTTP port.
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

        Available only on the HTTP port.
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
        Receives Alertmanager webhooks (version 4). Each alert is validated separately, and unknown fields are kept.

        Available only on the HTTP port, and only if enabled in the configuration. The endpoint never redirects, and status 200 means that the payload has been written to disk. See docs/hooks.md.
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
        Receives Proxmox notifications that use the template in docs/hooks.md.

        Available only on the HTTP port, and only if enabled in the configuration. The endpoint never redirects, and status 200 means that the payload has been written to disk. See docs/hooks.md.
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
        Receives one alert from a script or program, in the watchdog’s own format. Any alert that has a name is accepted, and invalid fields are listed in the response.

        Available only on the HTTP port, and only if enabled in the configuration. The endpoint never redirects, and status 200 means that the payload has been written to disk. See docs/hooks.md.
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
                  description: a `notice` is sent once; a `firing` alert stays active until it is posted again as `resolved`
                  type: string
                  enum: [ firing, resolved, notice ]
                title: { description: "the alert name, used if `labels` has no `alertname`", type: string, minLength: 1, maxLength: 255 }
                labels:
                  description: string labels that identify the alert and determine its routing
                  type: object
                  propertyNames: { type: string, minLength: 1 }
                  additionalProperties: { type: string }
                severity: { description: "`info`, `warning`, `critical`, `emergency`, or a common synonym. Default: `warning`", type: string }
                summary: { description: "a one-line summary. Default: the title", type: string }
                description: { type: string }
                annotations:
                  description: additional strings that are stored with the alert
                  type: object
                  propertyNames: { type: string, minLength: 1 }
                  additionalProperties: { type: string }
                runbookUrl: { type: string, maxLength: 2048, format: uri }
                link: { description: the URL of a page with more information, type: string, maxLength: 2048, format: uri }
                startsAt: { description: "when the alert started. Default: now", type: string, format: date-time }
                endsAt: { description: "when the alert was resolved; allowed only if `status` is `resolved`. Default: now", type: string, format: date-time }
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
        Receives a heartbeat from the named sender. The body is optional, and an invalid body still counts as a heartbeat.

        Available only on the HTTP port, and only if enabled in the configuration. The endpoint never redirects, and status 200 means that the payload has been written to disk. See docs/hooks.md.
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
                  description: "the sender’s health: `ok` (or its alias `well`) if healthy, `ill` if not"
                  type: string
                  enum: [ ok, well, ill ]
                reasons:
                  default: []
                  description: why the sender is unhealthy
                  maxItems: 100
                  type: array
                  items: { type: string, maxLength: 2000 }
                sender: { description: the display name of the sender, type: string, maxLength: 255 }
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
        Receives a heartbeat from the named sender. The body is optional, and an invalid body still counts as a heartbeat.

        Available only on the HTTP port, and only if enabled in the configuration. The endpoint never redirects, and status 200 means that the payload has been written to disk. See docs/hooks.md.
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
        Lets the other alert relay query which notifications this relay has delivered. Requires the token shared by both relays.

        Available only on the HTTP port, and only if enabled in the configuration. The endpoint never redirects, and status 200 means that the payload has been written to disk. See docs/hooks.md.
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
                  description: the keys of the events to look up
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
                    description: for each key, whether the event was delivered to a channel, is queued on this relay (`held`), or is unknown
                required: [ states ]
        default: { $ref: "#/components/responses/Error" }
  /metrics:
    get:
      tags: [ metrics ]
      operationId: metrics
      description: Metrics for Prometheus. See docs/metrics.md.
      responses:
        "200":
          description: Metrics in the Prometheus text format.
          content:
            text/plain: {}
        default: { $ref: "#/components/responses/Error" }
  /pve:
    get:
      tags: [ pve ]
      operationId: pveMetrics
      description: Cluster metrics with the same names as in prometheus-pve-exporter. See docs/prometheus-setup.md.
      parameters:
        - name: target
          in: query
          required: false
          description: the cluster or node to scrape; required if there are several clusters
          schema: { type: string }
        - name: cluster
          in: query
          required: false
          description: set to `0` or `false` to omit cluster metrics
          schema: { type: string }
        - name: node
          in: query
          required: false
          description: set to `0` or `false` to omit node metrics
          schema: { type: string }
      responses:
        "200":
          description: Metrics in the Prometheus text format.
          content:
            text/plain: {}
        4XX: { description: "The target is missing or unknown, or a login is required." }
        default: { $ref: "#/components/responses/Error" }
  /healthz:
    get:
      tags: [ healthz ]
      operationId: healthz
      description: A health check for load balancers and Kubernetes. If `http.read` is `login`, unauthenticated callers receive only `live` and `ready`.
      responses:
        "200":
          description: The probe loop is running and the state database is writable.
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
          description: The check failed. The response body lists the reasons.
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
      description: A health check for load balancers and Kubernetes. If `http.read` is `login`, unauthenticated callers receive only `live` and `ready`.
      responses:
        "200":
          description: The probe loop is running, the state database is writable, and the initial probes have finished.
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
          description: The check failed. The response body lists the reasons.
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
      description: Starts an OpenID Connect login in the browser. Available only on the HTTP port.
      parameters:
        - name: to
          in: query
          required: false
          description: the web UI location to return to after login, such as `#/alerts/7`
          schema: { type: string }
      responses:
        "302": { description: The browser is redirected. }
        default: { $ref: "#/components/responses/Error" }
  /api/v1/session/openid/callback:
    get:
      tags: [ session ]
      operationId: finishOpenId
      description: The OpenID Connect callback that the identity provider redirects to after login. Available only on the HTTP port.
      responses:
        "302": { description: The browser is redirected. }
        default: { $ref: "#/components/responses/Error" }
components:
  securitySchemes:
    token: { type: http, scheme: bearer, description: An API token created with `proxmox-watchdog tokens add NAME`. }
    hookToken: { type: http, scheme: bearer, description: The token configured for the webhook. }
    hookLogin: { type: http, scheme: basic }
    hookQuery: { type: apiKey, in: query, name: token }
  responses:
    Error:
      description: |-
        The request failed.

        | code | status | meaning |
        |---|---|---|
        | `bad-request` | 400 | The request is invalid; the message identifies the invalid field. |
        | `unauthorized` | 401 | The token or password is missing or incorrect. |
        | `forbidden` | 403 | The caller has read-only access, the CSRF token is invalid, or the request is cross-site. |
        | `not-found` | 404 | The route does not exist, or is not served on this port or socket. |
        | `no-such-host` | 404 | No host with this name is monitored. |
        | `no-such-alert` | 404 | There is no alert with this ID. |
        | `no-such-cluster` | 404 | No Proxmox cluster with this name is configured. |
        | `no-such-target` | 404 | The cluster has no node, guest or storage with this name. |
        | `no-such-node` | 404 | The Proxmox node name is unknown or ambiguous. |
        | `no-such-boot` | 404 | The requested reboot is not in the node’s reboot history. |
        | `method-not-allowed` | 405 | The method is not allowed; see the Allow header. State backups can be requested only over the Unix socket. |
        | `too-large` | 413 | The request body is too large; the message gives its size and the limit. |
        | `too-many-streams` | 429 | Too many event streams are open. |
        | `too-many-logins` | 429 | Too many logins have failed or are in progress; see the Retry-After header. |
        | `refused` | 409 | The watchdog refused the request; see the message for the reason. |
        | `unavailable` | 503 | The resource is currently unavailable; see the message for the reason. |
        | `internal` | 500 | Internal error; see the watchdog’s log for details. |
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
        presence:
          description: whether the host is on, and why; absent until it has been probed
          type: object
          properties:
            state:
              type: string
              enum: [ running, stopping, off, starting, failed, unknown ]
            since: { $ref: "#/components/schemas/Past" }
            until: { description: the time by which a host that is starting or stopping must have done so, $ref: "#/components/schemas/Future" }
            by:
              description: who took the host down, if that is known
              type: string
              enum: [ owner, plan, update, recovery ]
            evidence: { type: string, description: "a code for the evidence, such as `standby`" }
            reason: { type: string, description: the evidence in words }
            isGuess: { type: boolean, description: true if the evidence also allows another explanation }
          required: [ state, since, evidence, reason, isGuess ]
        failures: { type: integer, description: the number of consecutive checks without a response }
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
            wouldCycles: { type: integer, description: the number of power cycles that were reported but not performed in dry-run mode }
            recovered: { $ref: "#/components/schemas/Past" }
          required: [ id, started, cycles, wouldCycles ]
        maxCycles: { type: integer, description: the maximum number of power cycles per outage }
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
              description: the outlets that are confirmed to power the host, either by a test or by a real recovery
              type: array
              items: { type: string }
            verifying: { description: the deadline for the host to respond during a supervised power cycle, $ref: "#/components/schemas/Future" }
            suspect:
              type: object
              properties:
                since: { $ref: "#/components/schemas/Past" }
                sentence: { type: string }
              required: [ since, sentence ]
            doubts:
              description: device readings that contradict the configured outlets
              type: array
              items: { $ref: "#/components/schemas/Refusal" }
        recoveryProof:
          description: the host’s last successful recovery, from a test or a real outage; omitted if it has never been recovered using its current outlets
          type: object
          properties:
            proved: { $ref: "#/components/schemas/Past" }
            by:
              type: string
              enum: [ test, recovery ]
            outlets:
              type: array
              items: { type: string }
              description: the outlets that were cycled
            noticeMs: { description: the time from the last response until the host was considered down, type: number }
            bootMs: { description: the time from power-on until the host responded, type: number }
            readyMs: { description: the time from power-on until the node had quorum and its storage was available, type: number }
            downMs: { description: how long the host was unreachable, type: number }
            drainMs: { description: how long it took to move the guests off the host, type: number }
            returnMs: { description: how long it took to move the guests back, type: number }
          required: [ proved, by, outlets ]
        selfReset: { description: says that the host resets itself; omitted without a proved hardware timer, type: string }
        runsHere: { type: boolean }
        watchedOnly: { type: boolean, description: true if the host has no power device }
        outlets:
          type: array
          items: { $ref: "#/components/schemas/Outlet" }
        holds:
          type: array
          items: { $ref: "#/components/schemas/Refusal" }
          description: the guards that currently block a power cycle
        heldSince: { $ref: "#/components/schemas/Past" }
        next:
          description: the next planned step; omitted if the host is healthy and nothing is pending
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
          description: which part of the host’s operating system must be running for the probe to succeed
        says:
          type: string
          enum: [ life, silence, probe-broken ]
        detail: { type: string }
        noSuchName: { description: true if name resolution reported that the hostname does not exist, type: boolean }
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
        outlet: { type: string, description: the configured number or name of the outlet; empty for a BMC }
        label: { description: the configured outlet label, type: string }
        alias: { description: the name of the outlet on the device, type: string }
        host: { description: the host that the outlet powers, type: string }
        cluster: { type: string }
        level: { description: "which of the host’s power devices the outlet belongs to: 0 for the primary, 1 for the fallback", type: integer }
        state:
          type: string
          enum: [ on, off, unknown ]
        watts: { type: number }
        maxWatts: { description: the configured power limit, type: number }
        overLimit: { type: boolean }
        protected: { type: boolean, description: "whether the outlet can only be switched manually, with --protected" }
        read: { description: when the outlet’s state was last read, $ref: "#/components/schemas/Past" }
        stale: { description: "set if the device is not responding, so `state` and `watts` are old", type: boolean }
        offByUs: { type: boolean, description: whether the watchdog turned the outlet off and must turn it on again }
        deviceTimer: { description: when the device’s built-in timer will turn the outlet on, $ref: "#/components/schemas/Future" }
        offByPersonSince: { $ref: "#/components/schemas/Past" }
        tripped: { description: why the device’s own protection turned the outlet off, type: string }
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
          description: whether the power device is reachable; null until it has been checked
          type: [ boolean, "null" ]
        since: { $ref: "#/components/schemas/Past" }
        failures: { type: integer, description: the number of consecutive failed checks }
        identityOk: { description: whether the device’s identity matches the one recorded on first use, type: boolean }
        pinned:
          type: object
          properties:
            deviceId: { type: string }
            model: { type: string }
            since: { $ref: "#/components/schemas/Past" }
          required: [ deviceId, model, since ]
        lastError: { $ref: "#/components/schemas/Problem" }
        faults:
          description: faults reported by the device; includes only outlets that are assigned to hosts
          type: array
          items: { $ref: "#/components/schemas/Problem" }
      required: [ name, driver, reachable, failures ]
    Reference:
      type: object
      properties:
        name: { type: string }
        address: { type: string }
        answers:
          description: whether the reference target responds; null until it has been probed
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
        level: { type: integer, description: "which power devices are in use: 0 for the primary, 1 for the fallback" }
        basis:
          type: array
          items: { type: string }
          description: the evidence that led to the power operation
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
        attempts: { type: integer, description: the number of attempts at the current step }
        state:
          description: the last known outlet state
          type: string
          enum: [ on, off, unknown ]
        watts: { type: number }
        owesOn: { type: boolean, description: whether the watchdog turned the outlet off and has not yet verified that it is on }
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
        runKind:
          description: "for the purpose `update`: the kind of its run"
          type: string
          enum: [ update, drain, recovery-test, load-test, timer-test ]
        goal:
          type: string
          enum: [ on, off, cycle, hands-off ]
        blocks:
          type: array
          items: { type: string }
        made: { $ref: "#/components/schemas/Past" }
        ends: { description: when the power request expires; missing if it stays active until released, $ref: "#/components/schemas/Future" }
        renewed: { type: boolean, description: whether the power request must be renewed periodically to stay active }
      required: [ id, target, purpose, by, reason, goal, blocks, made, renewed ]
    Event:
      type: object
      properties:
        id: { description: an increasing event ID; missing if the event could not be stored, type: integer }
        at: { type: string, format: date-time, description: a timestamp in UTC }
        code: { type: string, description: "a stable code, listed in docs/codes.md" }
        severity:
          type: string
          enum: [ debug, info, warning, critical ]
        sentence: { type: string }
        host: { type: string }
        device: { type: string }
        outlet: { type: string }
        operation: { description: the ID of the related power operation, type: string }
        guards:
          description: codes of the safety guards that blocked the power cycle
          type: array
          items: { type: string }
      required: [ at, code, severity, sentence ]
    Health:
      type: object
      properties:
        live: { type: boolean, description: whether the probe loop is running and the state can be written }
        ready: { type: boolean, description: whether the watchdog is live and has finished probing the hosts for the first time }
        reasons:
          type: array
          items: { type: string }
          description: the reasons why the watchdog is not live or not ready
        loopLagMs: { type: number, description: how late the most recent probe loop iteration started }
        lastRound: { $ref: "#/components/schemas/Past" }
        rounds: { type: integer, description: how many times the probe loop has run since startup }
        lateRounds: { type: integer, description: how many probe loop iterations started late or were skipped }
        storeWritable: { type: boolean }
        proved:
          description: the self-check result that is reported in outgoing heartbeats
          type: object
          properties:
            healthy: { type: boolean }
            reasons:
              type: array
              items: { type: string }
              description: why the watchdog is unhealthy
          required: [ healthy, reasons ]
        alerting: { description: the health of the alerting system, $ref: "#/components/schemas/AlertingBrief" }
      required: [ live, ready, reasons, loopLagMs, rounds, lateRounds, storeWritable ]
    HookAnswer:
      type: object
      properties:
        accepted: { type: integer, description: the number of alerts that were stored }
        rejected: { type: integer, description: the number of alerts that could not be parsed and were forwarded as text }
        reasons:
          type: array
          items: { type: string }
          description: validation errors, including those found in accepted alerts
      required: [ accepted, rejected, reasons ]
    Alert:
      type: object
      properties:
        id: { type: integer, description: "the ID of the alert, as used by `alerts show` and `alerts ack`" }
        status:
          type: string
          enum: [ firing, resolved, notice ]
          description: a `notice` is a one-time event that is never resolved
        severity:
          type: string
          enum: [ info, warning, critical, emergency ]
        name: { type: string, description: the value of the `alertname` label }
        summary: { type: string, description: a one-line summary }
        source:
          type: string
          enum: [ own, alertmanager, proxmox, generic, deadman, drill, test ]
          description: the origin of the alert; `own` means that the watchdog raised it
        fingerprint: { type: string, description: a Prometheus-compatible hash of the alert’s labels }
        labels:
          type: object
          propertyNames: { type: string }
          additionalProperties: { type: string }
        annotations:
          type: object
          propertyNames: { type: string }
          additionalProperties: { type: string }
        descriptionOnPage: { description: "the description for a reader of the web UI, if that differs", type: string }
        link: { description: the URL of a page with more information, type: string }
        started: { $ref: "#/components/schemas/Past" }
        ended: { $ref: "#/components/schemas/Past" }
        updated: { description: when the source last reported the alert, $ref: "#/components/schemas/Past" }
        notified: { type: boolean, description: whether at least one notification has been queued for the alert }
        acknowledged:
          type: object
          properties:
            by: { type: string }
            since: { $ref: "#/components/schemas/Past" }
            comment: { type: string }
          required: [ by, since, comment ]
        muted:
          description: the silence or inhibiting alert that suppresses notifications; `ignored` is set for an ignore rule
          type: object
          properties:
            by:
              type: string
              enum: [ silence, inhibition ]
            id: { type: integer }
            since: { $ref: "#/components/schemas/Past" }
            ignored: { type: boolean }
          required: [ by, id, since ]
        ignorable: { description: "what the alert can be ignored for, such as `guest` or `disk`", type: string }
        reminder: { description: when the next reminder will be sent if the alert is still firing, $ref: "#/components/schemas/Future" }
      required: [ id, status, severity, name, summary, source, fingerprint, labels, annotations, started, updated, notified ]
    Delivery:
      type: object
      properties:
        id: { type: integer }
        channel: { type: string }
        receiver: { type: string }
        step: { type: integer, description: "the position in the receiver’s escalation chain, starting at 0" }
        severity:
          type: string
          enum: [ info, warning, critical, emergency ]
        state:
          type: string
          enum: [ queued, sending, delivered, merged, dropped, dead ]
          description: "`merged`: included in an earlier message to the same channel. `dropped`: delivered by the other relay, or no longer needed. `dead`: rejected permanently, or expired"
        created: { $ref: "#/components/schemas/Past" }
        due: { description: when the next delivery attempt is due; set only while the message is queued, $ref: "#/components/schemas/Future" }
        expires: { description: when the message will expire; set only while it is queued, $ref: "#/components/schemas/Future" }
        attempts: { type: integer }
        plain: { type: boolean, description: whether the message is sent as plain text because the channel rejected its formatting }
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
          description: label matchers; an alert is silenced if it matches all of them
        problem: { description: the title of the problem that is silenced; such a silence has no matchers, type: string }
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
        local: { type: boolean, description: whether the channel works without an internet connection }
        failing:
          type: object
          properties:
            since: { $ref: "#/components/schemas/Past" }
            error: { $ref: "#/components/schemas/Problem" }
          required: [ since ]
        queued: { type: integer, description: the number of queued messages }
        oldestQueued: { $ref: "#/components/schemas/Past" }
        dead: { type: integer, description: the number of messages that could not be delivered }
        lastDelivered: { $ref: "#/components/schemas/Past" }
        delivered: { type: integer, description: the number of messages delivered since the process started }
        failures:
          type: object
          propertyNames: { type: string }
          additionalProperties: { type: integer }
          description: failed attempts since the process started, by error code
        servers:
          description: the status of each server, if the channel has more than one; `away` is set if the last request to that server failed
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
          description: "how delivery was verified. `accepted`: the service accepted the message. `read-back`: the message was read back from the channel. `returned`: Alertmanager sent it back through its webhook"
          type: string
          enum: [ accepted, read-back, returned ]
        latencyMs: { type: number }
        sentence: { type: string }
        ring:
          description: present only if the channel has accepted a test ring
          type: object
          properties:
            advice: { type: string, description: how to let the service through "Do Not Disturb" }
          required: [ advice ]
      required: [ channel, ok, sentence ]
    HeartbeatIn:
      type: object
      properties:
        name: { type: string }
        state:
          type: string
          enum: [ waiting, well, ill, missing ]
          description: "`waiting`: no heartbeat has been received yet; `well`: the sender is healthy; `ill`: the sender reports a problem"
        sentence: { type: string }
        last: { $ref: "#/components/schemas/Past" }
        periodMs: { description: the configured or learned interval between heartbeats, type: number }
        due: { description: when the next heartbeat becomes overdue, $ref: "#/components/schemas/Future" }
      required: [ name, state, sentence ]
    HeartbeatOut:
      type: object
      properties:
        name: { type: string }
        type: { type: string }
        last: { description: when the last heartbeat was sent, $ref: "#/components/schemas/Past" }
        ok: { description: whether the last heartbeat was accepted, type: boolean }
        sentence: { type: string }
      required: [ name, type ]
    Cluster:
      type: object
      properties:
        name: { type: string, description: the configured cluster name }
        ownName: { description: the cluster name reported by Proxmox, type: string }
        onlyNode: { description: "the name of the Proxmox node, if the site has only one", type: string }
        trusted: { type: boolean, description: true if the data is recent and comes from a node with quorum; false if it is only the last known state }
        believed: { description: the node used as the source of the cluster-wide state, type: string }
        viewsAgree:
          description: whether the nodes agree on the cluster state; null if fewer than two responded
          type: [ boolean, "null" ]
        differences:
          type: array
          items: { type: string }
          description: the differences between the cluster states that the nodes report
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
          description: the running tasks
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
          description: the Proxmox API queries that failed
        troubles:
          type: array
          items:
            type: object
            properties:
              severity:
                type: string
                enum: [ critical, warning ]
              sentence: { type: string, description: a description of the problem }
            required: [ severity, sentence ]
          description: the cluster’s problems, most severe first
      required: [ name, trusted, viewsAgree, differences, nodes, guests, storages, replication, tasks, notRead, troubles ]
    ClusterNode:
      type: object
      properties:
        name: { type: string }
        online:
          description: whether the node is online according to a node with quorum; null if unknown
          type: [ boolean, "null" ]
        standing:
          type: string
          enum: [ fresh, no-quorum, stale, silent ]
          description: "how reliable the node’s data is. `no-quorum`: the node has no quorum, so its information about other nodes may be outdated. `silent`: the node has never responded"
        viewAgeMs: { description: the time since the node was last polled successfully, type: number }
        sees:
          type: array
          items: { type: string }
          description: the cluster members according to this node
        seenBy:
          type: array
          items: { type: string }
          description: the recently polled nodes that report this node as a cluster member
        notSeenBy:
          type: array
          items: { type: string }
          description: the recently polled nodes that do not report this node as a cluster member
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
          description: the load averages over 1, 5 and 15 minutes
          type: array
          items: { type: number }
        haState: { description: the state of the node according to the HA manager, type: string }
        lrm:
          description: the node’s local resource manager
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
        clockOffsetS: { description: the node’s clock offset in seconds; positive if it is ahead of the watchdog’s clock, type: number }
      required: [ name, online, standing, sees, seenBy, notSeenBy, inMaintenance ]
    CheckResult:
      type: object
      properties:
        source: { type: string, description: the configured name of the cluster or Backup Server }
        sourceKind:
          type: string
          enum: [ cluster, backup-server ]
        name: { type: string, description: the stable name of the check }
        title: { type: string }
        area:
          type: string
          enum: [ cluster, nodes, guests, storage, backups ]
        state:
          type: string
          enum: [ ok, failing, unknown, not-applicable ]
          description: "`unknown` means that the data is missing or too old"
        findings:
          type: array
          items:
            type: object
            properties:
              alert: { type: string, description: the alert that will fire if the problem persists }
              severity:
                type: string
                enum: [ info, warning, critical, emergency ]
              subject: { type: string, description: "the object that was checked, such as `pve1/tank`; empty if the check applies to the whole cluster or server" }
              sentence: { type: string }
              firstStep: { type: string, description: the recommended first troubleshooting step }
              suppressedBy: { description: why the alert for this problem is currently suppressed, type: string }
            required: [ alert, severity, subject, sentence, firstStep ]
          description: the problems that the check found
        unwatched:
          type: array
          items:
            type: object
            properties:
              node: { type: string }
              what: { type: string }
              why: { type: string }
            required: [ what, why ]
          description: what the check is unable to monitor, and why
        rows:
          type: array
          items:
            type: object
            properties:
              subject: { type: string, description: "the object that was checked, such as `pve1/tank`; empty if the check applies to the whole cluster or server" }
              name: { type: string }
              state:
                type: string
                enum: [ ok, failing, unknown, not-applicable ]
                description: "`unknown` means that the data is missing or too old"
              severity:
                type: string
                enum: [ info, warning, critical, emergency ]
              values:
                type: array
                items:
                  type: object
                  properties:
                    label: { type: string }
                    text: { description: "exactly one of `text`, `ratio`, `bytes` and `timeMs` is set", type: string }
                    ratio: { description: 0 to 1, type: number }
                    bytes: { type: number }
                    timeMs: { description: Unix time in milliseconds, type: number }
                  required: [ label ]
            required: [ subject, name, state, values ]
          description: the objects that were checked
      required: [ source, sourceKind, name, title, area, state, findings, unwatched, rows ]
    Quorum:
      type: object
      properties:
        quorate: { type: boolean }
        votesPresent: { type: integer }
        votesNeeded: { type: integer }
        votesExpected: { type: integer }
        survivesFailures: { type: integer, description: how many more node failures the cluster can tolerate in the worst case; 0 means that it may lose quorum on the next failure }
        unrecoverableGuests:
          description: the guests that HA could not restart if their node failed, even if the cluster kept quorum
          type: array
          items: { type: string }
        qdevice:
          type: string
          enum: [ none, connected, failed, unknown ]
        qdeviceVotes: { type: integer }
        qdeviceWords: { description: the QDevice status text reported by the node, type: string }
      required: [ quorate, votesPresent, votesNeeded, votesExpected, survivesFailures, qdevice, qdeviceVotes ]
    Ha:
      type: object
      properties:
        ageMs: { type: number }
        armed:
          type: string
          enum: [ armed, standby, disarming, disarmed, unknown ]
          description: whether HA is armed; reported since Proxmox VE 9.2
        master: { type: string }
        services:
          type: array
          items:
            type: object
            properties:
              sid: { type: string }
              node: { type: string }
              state: { type: string }
              requested: { description: the requested state of the HA service, type: string }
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
          description: whether the storage is active; null if unknown
          type: [ boolean, "null" ]
        away: { description: true if the storage is inactive because its server or disk is expected to be away, type: boolean }
        full: { description: true if storage usage exceeds its threshold, type: boolean }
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
        lastSync: { description: the time of the last successful sync; missing if there was none, $ref: "#/components/schemas/Past" }
        failures: { type: integer, description: the number of consecutive failures }
        durationS: { type: number }
        error: { type: string }
        idle:
          description: why the replication job is inactive
          type: string
          enum: [ disabled, being removed ]
      required: [ id, guest, source, target, failures, durationS ]
    RunningTask:
      type: object
      properties:
        node: { type: string }
        type: { type: string }
        id: { type: string, description: the guest or other object that the task acts on }
        user: { type: string }
        started: { $ref: "#/components/schemas/Past" }
      required: [ node, type, id, user, started ]
    Unread:
      type: object
      properties:
        node: { type: string, description: "the node name, or the API endpoint if the node has never responded" }
        section: { type: string }
        code: { type: string, description: a stable error code }
        sentence: { type: string }
        lastReadAgeMs: { description: the time since the last successful query; missing if there was none, type: number }
      required: [ node, code, sentence ]
    GuestsBrief:
      type: object
      properties:
        total: { type: integer, description: "the number of guests, excluding templates" }
        running: { type: integer }
        frozen: { description: the number of paused or frozen VMs; missing if there are none, type: integer }
        stopped: { type: integer }
        unknown: { type: integer, description: the number of guests in an unknown state because their node is offline or has no quorum }
        templates: { type: integer }
        down:
          type: array
          items: { type: string }
          description: IDs (such as `qemu/100`) of stopped guests that should be running, except those exempted by a tag or by planned work
        locked:
          type: array
          items: { type: string }
        notBackedUp: { description: the number of guests that are not in any enabled backup job; missing if the jobs could not be fetched, type: integer }
      required: [ total, running, stopped, unknown, templates, down, locked ]
    Guest:
      type: object
      properties:
        id: { type: string, description: "the guest ID, such as `qemu/100` or `lxc/101`" }
        vmid: { type: integer }
        type:
          type: string
          enum: [ qemu, lxc ]
        name: { type: string }
        node: { type: string }
        state: { type: string, description: "the state as the page shows it: `running`, `starting`, `hung`, `frozen`, `down`, `stopped`, `shut down`, `node off`, `unknown`, `template`, or the name of a lock or of a QEMU run state" }
        running:
          description: whether the guest is running; false for a frozen VM, null if unknown
          type: [ boolean, "null" ]
        frozen: { description: "the QEMU run state of a paused or frozen VM, such as `paused` or `io-error`", type: string }
        shouldRun:
          description: whether onboot or HA requires the guest to run; null if its settings are unknown
          type: [ boolean, "null" ]
        down: { type: boolean, description: "true if the guest is stopped but should be running, unless it is exempted by a tag or by planned work" }
        template: { type: boolean }
        tags:
          type: array
          items: { type: string }
        lock: { type: string }
        haState: { type: string }
        haRequested: { type: string }
        onboot: { type: boolean }
        order: { description: the guest’s position in the startup order, type: number }
        agent: { type: boolean }
        watchdog: { type: string }
        addresses:
          type: array
          items: { type: string }
        task: { description: the type of the task that is running on the guest, type: string }
        uptimeS: { type: number }
        cpuRatio: { type: number }
        cpus: { type: number }
        memoryBytes: { type: number }
        memoryMaxBytes: { type: number }
        backedUp: { description: whether an enabled backup job covers the guest, type: boolean }
        lastBackup: { description: the time of the last successful backup in the Proxmox task history, $ref: "#/components/schemas/Past" }
        ageMs: { type: number, description: the age of the guest’s data in milliseconds }
      required: [ id, vmid, type, name, node, state, running, shouldRun, down, template, tags, addresses, uptimeS, cpuRatio, cpus, memoryBytes, memoryMaxBytes, ageMs ]
    HistoryLine:
      type: object
      properties:
        name: { type: string }
        unit:
          type: string
          enum: [ ratio, bytes-per-second, load ]
        min: { description: "`min`, `avg` and `max` are missing if nothing was recorded", type: number }
        avg: { type: number }
        max: { type: number }
        points:
          type: array
          items:
            type: object
            properties:
              timeS: { type: number, description: Unix time }
              value:
                description: the recorded value, or null if there is none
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
          description: the number of firing alerts, by severity
        ignored: { description: "how many of the firing alerts are ignored, if any", type: integer }
        inbox: { type: integer }
        queued: { type: integer, description: the number of queued messages across all channels }
        dead: { type: integer, description: the number of messages that could not be delivered }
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
          description: failing servers in channels that still have at least one working server
          type: array
          items:
            type: object
            properties:
              channel: { type: string }
              server: { type: string }
              since: { $ref: "#/components/schemas/Past" }
            required: [ channel, server, since ]
        failingButtons:
          description: channels on which the presses of buttons cannot be read
          type: array
          items:
            type: object
            properties:
              channel: { type: string }
              sentence: { type: string }
            required: [ channel, sentence ]
        drill:
          description: the most recent notification drill (end-to-end delivery test)
          type: object
          properties:
            started: { $ref: "#/components/schemas/Past" }
            ok: { type: boolean }
          required: [ started, ok ]
      required: [ firing, inbox, queued, dead, channels, failing ]
    AuditFinding:
      type: object
      properties:
        code: { type: string, description: "a stable code, listed in docs/audit.md" }
        severity:
          type: string
          enum: [ info, warning, critical ]
        cluster: { type: string }
        node: { type: string }
        sentence: { type: string }
        title: { type: string }
        accepted: { description: true if the owner has accepted the risk, type: boolean }
        why: { type: string }
        remedy: { type: string, description: the recommended fix }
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
        at: { type: string, format: date-time, description: a timestamp in UTC }
        agoMs: { type: number, description: milliseconds elapsed since `at` }
      required: [ at, agoMs ]
    Future:
      type: object
      properties:
        at: { type: string, format: date-time, description: a timestamp in UTC }
        inMs: { type: number, description: milliseconds remaining until `at`; negative if overdue }
      required: [ at, inMs ]
    Reboot:
      type: object
      properties:
        cause:
          type: string
          enum: [ quorum-loss-fence, ha-client-expired, ha-client-died, watchdog-daemon-stopped, watchdog-daemon-crashed, watchdog-reset, host-stall, network-card-hang, hardware-error, panic, power-loss, hard-reset, own-cycle, timer-test, clean-reboot, clean-shutdown, update, abrupt-undetermined, cannot-tell ]
          description: a stable code for the reboot cause; docs/reboots.md explains each code and what to do
        confidence:
          type: string
          enum: [ certain, probable, possible ]
          description: "`certain` means that the logs state the cause, and `possible` means a plausible guess"
        sentence: { type: string }
        lines:
          type: array
          items:
            type: object
            properties:
              source:
                type: string
                enum: [ previous, current, copy, netconsole, peers, watchdog ]
                description: "`previous` and `current` are the journals before and after the reboot, and `copy` is the watchdog’s copy of the journal"
              text: { type: string }
            required: [ source, text ]
          description: the log lines that show the cause
        missing:
          type: array
          items: { type: string }
          description: missing evidence that would have helped to identify the cause
        couldBe:
          type: array
          items:
            type: string
            enum: [ quorum-loss-fence, ha-client-expired, ha-client-died, watchdog-daemon-stopped, watchdog-daemon-crashed, watchdog-reset, host-stall, network-card-hang, hardware-error, panic, power-loss, hard-reset, own-cycle, timer-test, clean-reboot, clean-shutdown, update, abrupt-undetermined, cannot-tell ]
          description: other causes that are consistent with the same evidence
        before:
          description: why the node was down before its power was cut
          type: string
          enum: [ quorum-loss-fence, ha-client-expired, ha-client-died, watchdog-daemon-stopped, watchdog-daemon-crashed, watchdog-reset, host-stall, network-card-hang, hardware-error, panic, power-loss, hard-reset, own-cycle, timer-test, clean-reboot, clean-shutdown, update, abrupt-undetermined, cannot-tell ]
        plannedAs:
          description: for `own-cycle`, why power was cut if it was not to recover the node
          type: string
          enum: [ test, request, power-failure ]
        boot: { type: integer, description: "the reboot index: -1 is the most recent, and -2 is the one before it" }
        bootId: { description: the ID of the new boot, type: string }
        began: { description: when the new boot began, $ref: "#/components/schemas/Past" }
        lastLife: { description: when the node was last known to be running before the reboot, $ref: "#/components/schemas/Past" }
      required: [ cause, confidence, sentence, lines, missing, couldBe, boot, began ]
    Session:
      type: object
      properties:
        user:
          description: the logged-in user; omitted if the caller is not logged in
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
        mayRead: { type: boolean, description: whether the caller may view the status page }
        mayAct: { type: boolean }
        csrf: { description: the token to send in the `X-CSRF-Token` header of every POST; not required with an API token, type: string }
        logins:
          type: object
          properties:
            password: { type: boolean, description: false until an account has been created with `users add` }
            openId:
              description: the identity provider, if one is configured
              type: object
              properties:
                label: { type: string }
              required: [ label ]
          required: [ password ]
        problem: { description: why the last OpenID Connect or proxy login was rejected, type: string }
      required: [ mayRead, mayAct, logins ]
    Error:
      type: object
      properties:
        error:
          type: object
          properties:
            code: { type: string, description: "a stable, machine-readable error code" }
            sentence: { type: string, description: a human-readable message }
          required: [ code, sentence ]
      required: [ error ]
