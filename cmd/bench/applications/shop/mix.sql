\set u random(0, :n/5-1)
\if random(1, 10) = 1
update users set name = 'user '||:u::int where email = md5('e'||:u::int)||'@example.org';
\else
select id, name, profile from users where email = md5('e'||:u::int)||'@example.org';
\endif
