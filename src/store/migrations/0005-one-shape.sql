-- Stores everything under the names that the code uses. src/store/migration/schema-5.ts then converts the rows.
alter table event rename column intent to operation;

alter table silence add column is_ignore_rule integer not null default 0;
-- The JSON of the risk that an ignore rule accepts.
alter table silence add column risk text;
-- The JSON of the problem that a silence covers.
alter table silence add column problem text;

-- The JSON of the parts of a built-in alert's description.
alter table incident add column text text;
