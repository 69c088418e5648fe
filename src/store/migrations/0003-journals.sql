-- Copies of data from Proxmox nodes, kept here so that they survive a node failure. The record types are in
-- src/ports/journal-tails.ts. Times are wall clock milliseconds, stored as reals because some come from external
-- sources.

-- The journal tail of each boot, in the pieces in which it was read, in ID order. `lines` is joined with newlines.
create table journal_piece (
  id integer primary key autoincrement,
  cluster text not null,
  node text not null,
  boot text not null,
  lines text not null,
  line_count integer not null,
  characters integer not null
) strict;

create index journal_piece_by_boot on journal_piece (cluster, node, boot, id);

-- The lines received through netconsole, in ID order.
create table kernel_line (
  id integer primary key autoincrement,
  host text not null,
  at_ms real not null,
  text text not null
) strict;

create index kernel_line_by_host on kernel_line (host, id);

-- The last observation of each node. `value` is JSON.
create table seen_node (
  cluster text not null,
  node text not null,
  value text not null,
  primary key (cluster, node)
) strict, without rowid;

-- The cause of each reboot, in ID order. `value` is JSON.
create table judged_reboot (
  id integer primary key autoincrement,
  cluster text not null,
  node text not null,
  value text not null
) strict;

create index judged_reboot_by_node on judged_reboot (cluster, node, id);
