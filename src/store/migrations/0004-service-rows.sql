-- Moves disarm deadlines and VM reset budgets into the `entity` table. Keys and values stay the same.
insert into entity (collection, key, value)
select case kind when 'guest' then 'guestRecords' else 'disarms' end, key, value
from kept where kind in ('guest', 'node-watchdog');

delete from kept where kind in ('guest', 'node-watchdog');

-- The history of each host by day, for the web UI. The record type is in src/ports/host-archive.ts.
create table if not exists host_day (
  host text not null,
  day integer not null,
  up_ms real not null,
  down_ms real not null,
  planned_ms real not null,
  seen_ms real not null,
  up_since_ms real,
  samples blob not null,
  primary key (host, day)
) strict;
