-- An issue tracker: serial keys, a join table, an audit trigger and a job queue. :n is the number of issues.
create table projects(id serial primary key, slug text not null unique, name text not null, issues int not null default 0);
create table people(id serial primary key, login text not null unique, name text not null, seen_at timestamptz);
create table labels(id serial primary key, name text not null unique, colour text not null);
create table issues(id bigserial primary key, project_id int not null references projects, author_id int not null references people,
  assignee_id int references people, title text not null, body text not null, open bool not null default true, priority int not null,
  updated_at timestamptz not null default now());
create table issue_labels(issue_id bigint references issues on delete cascade, label_id int references labels, primary key (issue_id, label_id));
create table comments(id bigserial primary key, issue_id bigint not null references issues on delete cascade,
  author_id int not null references people, body text not null, created_at timestamptz not null default now());
create table audit(id bigserial primary key, issue_id bigint not null, before jsonb not null, after jsonb not null, at timestamptz not null default now());
create table jobs(id bigserial primary key, kind text not null, args jsonb not null, run_at timestamptz not null default now(), done bool not null default false);

insert into projects(slug, name) select 'project-' || g, 'Project ' || g from generate_series(1, 500) g;
insert into people(login, name) select 'login' || g, 'Person ' || md5(g::text) from generate_series(1, 5000) g;
insert into labels(name, colour) select 'label ' || g, left(md5(g::text), 6) from generate_series(1, 40) g;
insert into issues(project_id, author_id, assignee_id, title, body, open, priority, updated_at)
  select 1 + g % 500, 1 + g * 7 % 5000, case when g % 3 > 0 then 1 + g * 11 % 5000 end, 'Issue ' || md5(g::text), repeat(md5(g::text), 8),
    g / 500 % 4 = 0, g % 7, timestamptz '2025-01-01Z' + g * interval '1 min'
  from generate_series(1, :n) g;
insert into issue_labels select g, 1 + (g + i * 13) % 40 from generate_series(1, :n) g, generate_series(1, 2) i;
insert into comments(issue_id, author_id, body) select 1 + g::bigint * 7919 % :n, 1 + g % 5000, repeat(md5(g::text), 3) from generate_series(1, 3 * :n) g;
insert into jobs(kind, args, run_at, done) select 'mail', jsonb_build_object('issue', g), timestamptz '2025-01-01Z' + g * interval '1 s', g > 1000
  from generate_series(1, :n / 2) g;

create index on issues(project_id, updated_at desc) where open;
create index on issues(assignee_id);
create index on issue_labels(label_id);
create index on comments(issue_id, id);
create index on jobs(run_at) where not done;

create function audit_issue() returns trigger language plpgsql as $$
begin
  insert into audit(issue_id, before, after) values (new.id, to_jsonb(old) - 'body', to_jsonb(new) - 'body');
  return null;
end $$;
create trigger audit after update on issues for each row execute function audit_issue();
