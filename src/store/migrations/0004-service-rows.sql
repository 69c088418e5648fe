-- Disarm deadlines and the reset budgets of VMs become collections of the journal. Keys and values stay the same.
insert or replace into entity (collection, key, value)
select 'disarms', key, value from kept where kind = 'node-watchdog';

delete from kept where kind = 'node-watchdog';
