-- The type name has the collation "C", in which only ASCII characters are letters.
create table names (id int primary key, n name, t text);
insert into names values (1, 'Éa', 'Éa'), (2, 'éA', 'éA');
select id, lower(n), upper(n), initcap(n), casefold(n), lower(t), lower(n || t) from names order by id;
select id, n ilike 'éa', n ~* 'ÉA', n ~ '^\w+$', t ilike n, n ilike any (array['éa']), regexp_replace(n, '[[:alpha:]]', '-', 'g') from names order by id;
select lower('É'::name), lower('É'::name collate "default"), lower(x) from (select 'É'::name::text) s(x);
create function lowered(text) returns text language plpgsql immutable as 'begin return lower($1); end';
create function inlined() returns text language sql immutable as $$ select lower('É'::name) $$;
select lowered(n), lowered(t), inlined() from names where id = 1;
create index on names (lower(n));
select id from names where lower(n) = 'Éa';
create view lowered_names as select id, n::text as x from names;
select id, lower(x) from lowered_names order by id;
-- Words and folding.
select initcap('ǅ ǆ Ǆ 1a １a ßß ΣΣ a''b a_b ²a' collate pg_c_utf8);
select initcap('ǅ ǆ Ǆ 1a １a ßß ΣΣ a''b a_b ²a' collate pg_unicode_fast);
select initcap('ǅ ǆ Ǆ 1a １a ßß ΣΣ a''b a_b ²a 2ND-PLACE a1B (3RD)' collate "und-x-icu");
select casefold(x collate pg_c_utf8), casefold(x collate pg_unicode_fast), casefold(x collate "tr-x-icu"), casefold(x) from (values ('ıiIİ ẞß ǄǅǆΣσς µſ')) v(x);
select lower(x collate pg_c_utf8), upper(x collate pg_c_utf8), lower(x collate pg_unicode_fast), upper(x collate pg_unicode_fast) from (values ('ıiIİ ẞß ǅΣσΣ')) v(x);
select c, string_agg(class, ' ' order by class) from unnest(array['=', '!', '൧', '²', 'ª', 'Ⅷ', 'é', '_', '€', ' ']) c,
  unnest(array['alnum', 'alpha', 'digit', 'graph', 'lower', 'print', 'punct', 'space', 'upper', 'word']) class
  where c collate pg_unicode_fast ~ ('[[:' || class || ':]]') group by c order by c;
select regexp_replace('a൧=!' collate pg_unicode_fast, '\d|[[:punct:]]', '-', 'g'), regexp_replace('a൧=!', '\d', '-', 'g');
select 'É' ilike 'é', 'É' ~* 'é', 'é' ~ '\w', upper('é'), datctype from pg_database where datname = current_database();
select casefold(U&'\13A0\AB70\13F0\13F8' COLLATE pg_unicode_fast), casefold(U&'\13A0\AB70\13F0\13F8' COLLATE pg_c_utf8);
select x, x collate pg_c_utf8 ~ '[[:alpha:]]' from unnest(array[u&'\00b2', u&'\0301', u&'\093e', u&'\2167', u&'\24b6']) x;
-- Normal forms order and compose a run of combining marks as a whole, whatever its length.
select n, length(normalize(x, nfc)), ascii(normalize(x, nfc)), md5(normalize(x, nfd)), md5(normalize(x, nfkc)), md5(normalize(x, nfkd)), normalize(x, nfc) is nfc normalized
  from unnest(array[29, 30, 31, 200000]) n, concat('a', repeat(u&'\0301', n), u&'\0323\ff9e\034f\0301\1100\1161\11a8') x order by n;
select x is nfc normalized, x is nfd normalized from unnest(array['x' || repeat(u&'\0301', 40), 'x' || repeat(u&'\0301', 40) || u&'\0323']) x;
-- Each provider has its own classes of characters.
select class, regexp_replace(x, p, '', 'g') libc, regexp_replace(x collate pg_c_utf8, p, '', 'g') c_utf8,
  regexp_replace(x collate pg_unicode_fast, p, '', 'g') fast, regexp_replace(x collate "und-x-icu", p, '', 'g') icu
  from concat(u&'a1_=!€൧²ªⅧⒶǅᾈ\093e\0301\001c\0085\00a0\00ad\2003\2028\e000') x,
  unnest('{alnum,alpha,blank,digit,graph,lower,print,punct,space,upper,word}'::text[]) class, concat('[^[:', class, ':]]') p order by class;
select '൧' collate "und-x-icu" ~ '\d', '൧' collate pg_c_utf8 ~ '\w', 'Ⅷa' collate "und-x-icu" ~ '\ma', u&'\00a0' ~ '\s', '中' ~* '[[:lower:]]';
create extension citext;
select x ~ '\d' from (values ('a൧'::citext collate "und-x-icu")) v(x);
select regexp_replace(x, '\d', '-'), regexp_match(x, '\d'), regexp_split_to_array(x, '\d', ''), (select count(*) from regexp_matches(x, '\d')), replace('É'::citext, 'é', '-')
  from (values ('a൧b'::citext collate "und-x-icu")) v(x);
-- like_regex has the classes of the database, also in a scan and in the build of an index.
create table documents (id int primary key, j jsonb);
insert into documents select n, to_jsonb(x) from unnest(array['a', 'é', '൧', '1', '€']) with ordinality u(x, n);
select id, j @? '$ ? (@ like_regex "\\d")', jsonb_path_match(j, '$ like_regex "[[:alpha:]]"'), json_exists(j, '$ ? (@ like_regex "É" flag "i")') from documents order by id;
select id from documents where j @@ '$ like_regex "\\w"' order by id;
create index concurrently on documents ((j @@ '$ like_regex "\\w"'));
set enable_seqscan = off;
select id from documents where (j @@ '$ like_regex "\\w"') = true order by id;
