-- A statement checks each distinct reference once. Different references must not look alike.
create table p(a bytea, b bytea, primary key (a, b));
create table c(a bytea, b bytea, foreign key (a, b) references p);
insert into p values ('\x00', '\x');
insert into c values ('\x00', '\x'), ('\x', '\x00');
insert into c values ('\x00', '\x'), ('\x00', '\x');
update c set a = case when ctid = (select min(ctid) from c) then a else b end, b = case when ctid = (select min(ctid) from c) then b else a end;
select * from c;

-- NULL is not the empty value.
create table words(a text, b text, primary key (a, b));
create table pairs(a text, b text, foreign key (a, b) references words match full);
insert into words values ('', 'x');
insert into pairs values ('', 'x'), (null, 'x');
select count(*) from pairs;

create table numbers(a int2, b text, c int2, primary key (a, b, c));
create table triples(a int2, b text, c int2, foreign key (a, b, c) references numbers match full);
insert into numbers values (0, '', 0);
insert into triples values (0, '', 0), (0, null, 0);
select count(*) from triples;

-- Actions of foreign keys follow rules.
create table par(id int primary key);
create table log(what text, p int);
create table kid(p int default 4 references par on delete cascade on update cascade);
create rule note as on delete to kid do also insert into log values ('delete', old.p);
create rule moved as on update to kid do also insert into log values ('update', old.p), ('to', new.p);
insert into par values (1), (2), (3), (4), (5);
insert into kid values (1), (1), (2), (3), (5);
delete from par where id = 1;
update par set id = 20 where id = 2;
select * from log order by 1, 2;
select * from kid order by 1;
alter table kid drop constraint kid_p_fkey, add foreign key (p) references par on delete set default on update set null;
delete from par where id between 3 and 3;
update par set id = 50 where id = 5;
delete from par where id = 4;
select * from log order by 1, 2;
select * from kid order by 1;

create table parts(k int, p int references par on delete cascade) partition by list (k);
create table parts1 partition of parts for values in (1);
create table parts2 partition of parts for values in (2);
create rule note as on delete to parts do also insert into log values ('part', old.k);
insert into parts values (1, 50), (2, 20), (1, 20), (2, 50);
delete from par where id = 20;
select * from log where what = 'part' order by 2;
select * from parts order by 1, 2;

create table stubborn(p int references par on delete cascade);
create rule keep as on delete to stubborn do instead nothing;
insert into stubborn values (50);
-- @differs PostgreSQL reports an internal error, and Spanlite the violation of the key
delete from par where id = 50;
select * from stubborn join par on id = p;
