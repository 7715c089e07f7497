-- Nested constructs that repeat an operand must not take exponential time.
create table flag (b bool);
insert into flag values (true);
select ((((((((b between b and true) between b and true) between b and true) between b and true) between b and true) between b and true) between b and true) between b and true) from flag;
select * from (select b = b as b from (select b = b as b from (select b = b as b from (select b = b as b from (select b = b as b from (select b = b as b from (select b = b as b from (select b = b as b from (select b = b as b from (select b = b as b from (select b = b as b from (select b = b as b from (select b = b as b from (select b = b as b from (select b = b as b from flag s) s) s) s) s) s) s) s) s) s) s) s) s) s) s) s where b;
-- @differs the size of expressions is limited
select (((((((((((((((((b between false and true) between false and true) between false and true) between false and true) between false and true) between false and true) between false and true) between false and true) between false and true) between false and true) between false and true) between false and true) between false and true) between false and true) between false and true) between false and true) between false and true) from flag;
-- @differs the size of expressions is limited
select ((((((((((((((((((((((((((((((((((b, 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)), 1) < any (select b, 1)) from flag;
