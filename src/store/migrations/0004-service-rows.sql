-- Disarm deadlines and the reset budgets of VMs become collections of the journal. Keys and values stay the same.
insert into entity (collection, key, value)
select case kind when 'guest' then 'guestRecords' else 'disarms' end, key, value
from kept where kind in ('guest', 'node-watchdog');

delete from kept where kind in ('guest', 'node-watchdog');
