--- board
\set p random(1, 500)
select i.id, i.title, a.name, array(select l.name from issue_labels x join labels l on l.id = x.label_id where x.issue_id = i.id order by 1)
  from issues i left join people a on a.id = i.assignee_id where i.project_id = :p and i.open order by i.updated_at desc limit 20;
--- issue
\set i random(1, :n)
select i.*, p.slug, a.name from issues i join projects p on p.id = i.project_id join people a on a.id = i.author_id where i.id = :i;
select c.id, c.body, a.name from comments c join people a on a.id = c.author_id where c.issue_id = :i order by c.id;
--- assigned
\set a random(1, 5000)
select p.slug, count(*), max(i.priority) from issues i join projects p on p.id = i.project_id where i.assignee_id = :a group by p.slug order by 2 desc;
--- by-label
\set p random(1, 500)
\set l random(1, 40)
select i.id, i.title from issues i where i.project_id = :p and i.open
  and exists (select from issue_labels x where x.issue_id = i.id and x.label_id = :l) order by i.updated_at desc limit 20;
--- new-issue
\set p random(1, 500)
\set a random(1, 5000)
\set l random(1, 39)
begin;
insert into issues(project_id, author_id, title, body, priority) values (:p, :a, 'A new issue', repeat('text ', 50), 3) returning id \gset
insert into issue_labels values (:id, :l), (:id, :l + 1);
update projects set issues = issues + 1 where id = :p;
commit;
--- comment
\set i random(1, :n)
\set a random(1, 5000)
insert into comments(issue_id, author_id, body) values (:i, :a, repeat('text ', 20)) returning id;
--- edit
\set i random(1, :n)
\set a random(1, 5000)
update issues set assignee_id = :a, updated_at = now() where id = :i;
--- queue
\set i random(1, :n)
insert into jobs(kind, args) values ('mail', jsonb_build_object('issue', :i::int));
update jobs set done = true where id = (select id from jobs where not done order by run_at limit 1 for update skip locked) returning args;
