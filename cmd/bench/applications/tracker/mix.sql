\set i random(1, :n)
\set a random(1, 5000)
\if random(1, 10) = 1
update issues set assignee_id = :a, updated_at = now() where id = :i;
\else
select i.*, p.slug, a.name from issues i join projects p on p.id = i.project_id join people a on a.id = i.author_id where i.id = :i;
\endif
