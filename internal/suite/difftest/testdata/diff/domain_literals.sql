-- A literal contains values of a domain whose check calls a function. Outside of a block, no transaction has begun during planning.
create function positive(int) returns bool language plpgsql immutable as $$begin return $1 > 0; end$$;
create domain amount as int check (positive(value));
create type item as (n amount);
create table orders (id int primary key, amounts amount[], first item);
insert into orders values (1, '{1,2}', '(3)');
insert into orders values (2, '{4}', '(5)'), (3, '{6}', '(7)');
update orders set amounts = '{8}' where id = 1;
select * from orders where amounts = '{8}' or first = '(5)'::item order by id;
select '{1}'::amount[], '(2)'::item;
select '(1)'::item, positive(1);

-- A constraint can change its result, so no cached plan may skip it.
SET app.bound = '5';
CREATE DOMAIN bounded AS int CHECK (VALUE < current_setting('app.bound')::int);
CREATE TABLE bounded_values (one bounded, many bounded[]);
PREPARE add_bounded AS INSERT INTO bounded_values VALUES (3);
EXECUTE add_bounded;
SELECT 3::bounded;
SELECT 3::bounded;
SELECT 3 IN (3::bounded, 4::bounded);
SELECT 3 IN (3::bounded, 4::bounded);
SELECT CASE 3 WHEN 3::bounded THEN true END;
SELECT CASE 3 WHEN 3::bounded THEN true END;
INSERT INTO bounded_values VALUES (NULL, '{3}'), (NULL, ARRAY[]::bounded[]);
INSERT INTO bounded_values VALUES (NULL, '{3}'), (NULL, ARRAY[]::bounded[]);
SELECT '{3}'::bounded[], '(3,)'::bounded_values;
SELECT '{3}'::bounded[], '(3,)'::bounded_values;
SELECT ARRAY[3]::bounded[], ROW(3, NULL)::bounded_values;
SELECT ARRAY[3]::bounded[], ROW(3, NULL)::bounded_values;
CREATE PROCEDURE add_bounded() LANGUAGE plpgsql AS 'BEGIN INSERT INTO bounded_values VALUES (3); END';
CALL add_bounded();
SET app.bound = '1';
EXECUTE add_bounded;
SELECT 3::bounded;
SELECT 3 IN (3::bounded, 4::bounded);
SELECT CASE 3 WHEN 3::bounded THEN true END;
INSERT INTO bounded_values VALUES (NULL, '{3}'), (NULL, ARRAY[]::bounded[]);
SELECT '{3}'::bounded[], '(3,)'::bounded_values;
SELECT ARRAY[3]::bounded[], ROW(3, NULL)::bounded_values;
CALL add_bounded();
SELECT 3::bounded WHERE false;
SELECT CASE WHEN one > 100 THEN 3::bounded END FROM bounded_values;

-- The text of a composite value checks the domain of an omitted field.
create domain present as int check (value is not null);
create domain required as int not null;
create type with_present as (a present, b int);
create type with_required as (a required, b int);
-- @each holder = with_present | with_required
select '(,1)'::{holder};
select '(1,)'::{holder};
select '(,1)'::text::{holder};
select '{"(,1)"}'::{holder}[];
select pg_input_is_valid('(,1)', '{holder}');
