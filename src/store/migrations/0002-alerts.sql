-- The alerting tables: incoming alerts, incidents and pending deliveries. The record types are in
-- src/core/alert-catalog/types.ts, and JSON columns are marked. Times are wall clock milliseconds, stored as reals
-- because some come from external sources. Flags are 0 or 1.

-- Alerts that have not been dispatched yet, in ID order. `incoming` is the JSON of one batch.
create table inbox (
  id integer primary key autoincrement,
  received_ms real not null,
  incoming text not null
) strict;

-- This small index allows counting the inbox without reading its content.
create index inbox_ids on inbox (id);

create table incident (
  id integer primary key autoincrement,
  fingerprint text not null,
  source text not null,
  status text not null,
  severity text not null,
  -- `labels`, `annotations` and `extra` are JSON.
  labels text not null,
  annotations text not null,
  extra text,
  link text,
  starts_ms real not null,
  ends_ms real,
  updated_ms real not null,
  acknowledged_by text,
  acknowledged_ms real,
  acknowledged_comment text,
  muted_by text,
  muted_by_id integer,
  muted_since_ms real,
  told integer not null,
  remind_at_ms real,
  -- The creation time of the row, used to apply the retention period.
  made_ms real not null,
  -- `host` and `device` are copied from the labels.
  host text,
  device text
) strict;

create unique index incident_firing on incident (fingerprint) where status = 'firing';
create index incident_by_fingerprint on incident (fingerprint, id);
create index incident_by_status on incident (status, id);
create index incident_own_by_host on incident (host, id)
  where status = 'firing' and source = 'own' and host is not null;
create index incident_own_by_device on incident (device, id)
  where status = 'firing' and source = 'own' and device is not null;
create index incident_muted on incident (id) where status = 'firing' and muted_by is not null;
create index incident_folded on incident (muted_by_id) where status = 'firing' and muted_by = 'inhibition';
create index incident_reminder on incident (remind_at_ms, id)
  where status = 'firing' and told = 1 and acknowledged_by is null and muted_by is null and remind_at_ms is not null;

create table timeline (
  id integer primary key autoincrement,
  incident integer not null,
  at_ms real not null,
  kind text not null,
  sentence text not null
) strict;

create index timeline_of on timeline (incident, id);

create table silence (
  id integer primary key autoincrement,
  -- `matchers` is JSON.
  matchers text not null,
  starts_ms real not null,
  ends_ms real not null,
  made_by text not null,
  comment text not null
) strict;

create index silence_by_end on silence (ends_ms);
create index silence_by_begin on silence (starts_ms);

-- Events that are held for a receiver. `urgency` is the severity as a number, where 0 is the most severe.
create table held (
  id integer primary key autoincrement,
  receiver text not null,
  group_key text not null,
  key text not null,
  incident integer not null,
  kind text not null,
  at_ms real not null,
  urgency integer not null,
  why text not null,
  held_at_ms real not null,
  due_ms real not null
) strict;

create unique index held_once on held (key, receiver);
create index held_of on held (receiver, group_key, id);
create index held_by_incident on held (incident);

-- One row per group of held events, with their highest urgency, earliest due time and first ID.
create table held_group (
  receiver text not null,
  group_key text not null,
  urgency integer not null,
  due_ms real not null,
  first_id integer not null,
  primary key (receiver, group_key)
) strict, without rowid;

create index held_group_order on held_group (urgency, due_ms, first_id);
create index held_group_due on held_group (due_ms);

create table notification (
  id integer primary key autoincrement,
  receiver text not null,
  group_key text not null,
  step integer not null,
  severity text not null,
  digest integer not null,
  created_ms real not null,
  next_step_ms real,
  state text not null
) strict;

create index notification_due on notification (next_step_ms, id) where state = 'open' and next_step_ms is not null;

create table notification_event (
  id integer primary key autoincrement,
  notification integer not null,
  receiver text not null,
  incident integer not null,
  kind text not null,
  at_ms real not null,
  key text not null
) strict;

create index notification_event_of on notification_event (notification, id);
create index notification_event_by_key on notification_event (key, receiver);
create index notification_event_by_incident on notification_event (incident, notification);

-- One message for one channel. `waiting` marks a queued row that was not due at the last check, so that the search for
-- the most urgent due row can skip it.
create table delivery (
  id integer primary key autoincrement,
  notification integer not null,
  channel text not null,
  receiver text not null,
  step integer not null,
  severity text not null,
  priority integer not null,
  state text not null,
  created_ms real not null,
  due_ms real not null,
  waiting integer not null,
  expires_ms real not null,
  attempts integer not null,
  plain integer not null,
  digest integer not null,
  progress text,
  frozen text,
  error_code text,
  error_sentence text,
  delivered_ms real
) strict;

create index delivery_of on delivery (notification, id);
create index delivery_by_state on delivery (state, id);
create index delivery_by_channel on delivery (channel, state, id);
create index delivery_order on delivery (channel, waiting, priority, id) where state = 'queued';
create index delivery_due on delivery (channel, waiting, due_ms) where state = 'queued';
create index delivery_critical on delivery (id) where state = 'queued' and severity in ('critical', 'emergency');
create index delivery_expiry on delivery (expires_ms, id) where state = 'queued';

-- The events queued for each channel, with each key at most once. If an event is removed from its delivery, `told_by`
-- is the ID of the delivery that reports it instead, or 0 if the event was dropped. The row is kept so that the event
-- is not sent again.
create table delivery_event (
  id integer primary key autoincrement,
  delivery integer not null,
  channel text not null,
  incident integer not null,
  kind text not null,
  at_ms real not null,
  key text not null,
  told_by integer
) strict;

create unique index delivery_event_once on delivery_event (key, channel);
create index delivery_event_of on delivery_event (delivery, id);
create index delivery_event_by_incident on delivery_event (incident, channel, delivery);
create index delivery_event_told_by on delivery_event (told_by) where told_by is not null;

-- Editable messages, with the reference that the channel returned. `message_incident` lists the incidents of each.
create table message (
  id integer primary key autoincrement,
  channel text not null,
  ref text not null,
  at_ms real not null,
  unique (channel, ref)
) strict;

create table message_incident (
  message integer not null,
  place integer not null,
  channel text not null,
  incident integer not null,
  primary key (message, place)
) strict, without rowid;

create index message_incident_latest on message_incident (channel, incident, message);
create index message_incident_by_incident on message_incident (incident);

-- Small key-value records for heartbeats, drills, channels and the other relay. Each feature defines its JSON `value`.
create table kept (
  id integer primary key autoincrement,
  kind text not null,
  key text not null,
  value text not null,
  unique (kind, key)
) strict;
