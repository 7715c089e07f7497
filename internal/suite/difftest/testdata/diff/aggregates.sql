-- Aggregates, grouping, windows.
create table t (g text, k int, i int, f float8, n numeric, s text, b bool, d date);
insert into t values ('a', 1, 1, 1.5, 1.10, 'x', true, '2001-01-01'), ('a', 1, 2, 2.5, 2.20, 'y', false, '2001-01-02'), ('a', 2, 3, null, null, null, null, null), ('b', 1, 4, 4.5, 4.40, 'x', true, '2001-01-01'), ('b', 2, null, -1, 0, 'z', true, '1999-12-31'), (null, 2, 6, 'nan', 6.60, 'w', false, '2005-05-05'), (null, null, 7, 1e10, 7.70, 'v', null, '2001-01-02'), ('c', 3, 1, 1, 1, 'x', false, '2002-01-01');
-- @each agg = count(*) | count(i) | sum(i) | avg(i) | min(i) | max(i) | sum(n) | avg(n) | sum(k::int8) | avg(k::int2) | min(s) | max(s) | min(d) | max(d) | bool_and(b) | bool_or(b) | every(b) | bit_and(i) | bit_or(i) | bit_xor(i) | stddev(i) | stddev_pop(n) | var_samp(n) | variance(k) | var_pop(i) | count(distinct s) | sum(distinct i) | avg(distinct k) | string_agg(s, ',' order by s) | string_agg(distinct s, ',') | array_agg(i order by i desc nulls last) | array_agg(distinct k) | count(i) filter (where i > 2) | sum(i) filter (where b) | array_agg(s order by d, s) filter (where s is not null) | json_agg(i order by i) | jsonb_object_agg(s, i) filter (where s is not null and i < 4 and g = 'a') | percentile_cont(0.5) within group (order by i) | percentile_disc(0.5) within group (order by i) | mode() within group (order by k) | percentile_cont(array[0.25, 0.5, 0.75]) within group (order by i) | percentile_disc(array[0.1, 0.9]) within group (order by s) | percentile_cont(0.5) within group (order by d - date '2001-01-01') | rank(2) within group (order by i) | dense_rank(2) within group (order by i) | percent_rank(2) within group (order by i) | cume_dist(2) within group (order by i) | corr(i, k) | covar_pop(i, k) | covar_samp(i, k) | regr_slope(i, k) | regr_intercept(i, k) | regr_r2(i, k) | regr_count(i, k) | regr_avgx(i, k) | regr_avgy(i, k) | regr_sxx(i, k) | regr_syy(i, k) | regr_sxy(i, k) | sum(i) + count(*) | max(i) - min(i) | sum(i * k) | sum(case when b then 1 else 0 end) | count(*) > 1 | coalesce(sum(i), 0) | min(array[i, k]) | max(g || s) | bool_and(i > 0) | sum(i::float4) | min(f) | max(f) | count(f) | sum(f) filter (where f < 5) | string_agg(s::bytea, '\x2c' order by s) | grouping(g)
select {agg} from t;
select {agg} from t where false;
select g, {agg} from t group by g order by g;
select g, k, {agg} from t group by g, k order by g, k;
select g, {agg} from t group by rollup (g) order by g nulls last, 2;
select g, k, {agg} from t group by cube (g, k) order by 1, 2, 3, grouping(g, k);
select k % 2, {agg} from t group by 1 order by 1;
select {agg} from t having count(*) > 100;
select g from t group by g having ({agg}) is not null order by 1;
-- Grouping.
select g, k, count(*), grouping(g), grouping(k), grouping(g, k) from t group by grouping sets ((g, k), (g), ()) order by g nulls last, k nulls last, 4, 5;
select g, k, count(*) from t group by g, rollup (k) order by 1, 2, 3;
select g, k, count(*) from t group by grouping sets (g, k) order by 1, 2, 3;
select g, k, count(*) from t group by grouping sets (rollup (g), cube (k)) order by 1, 2, 3;
select count(*) from t group by ();
select count(*) from t group by grouping sets ((), ());
select count(*) from t where false group by ();
select count(*) from t where false group by g;
select g, sum(i) from t group by distinct rollup (g), rollup (g) order by 1, 2;
select g, sum(i) from t group by rollup (g) having grouping(g) = 0 order by 1;
select grouping(i) from t group by g;
select g, k from t group by g;
select g, sum(sum(i)) from t group by g;
select sum(i) from t where sum(i) > 1;
select g, i from t group by g, 2 order by 1, 2;
select g as k, count(*) from t group by k order by 1, 2;
select upper(g) as u, count(*) from t group by u order by 1;
select upper(g), count(*) from t group by upper(g) order by 1;
select upper(g) || 'x', count(*) from t group by upper(g) order by 1;
select g || 'x', count(*) from t group by upper(g);
select count(*) from t group by 5;
select count(*) from t group by count(*);
select count(*), g from t group by 1;
select * from t group by g;
select t.* from t group by t.g, t.k, t.i, t.f, t.n, t.s, t.b, t.d order by i, g;
select g from t having true;
select 1 from t having true;
select 1 having false;
select sum(i) having sum(i) > 1;
select g, count(*) as c from t group by g having c > 1;
select g, count(*) as c from t group by g order by c desc, g;
select g, count(*) from t group by g order by sum(i) desc nulls last, g;
select g from t group by g order by count(*), g;
select g from t order by count(*);
create table pk (id int primary key, a int, b int);
insert into pk values (1, 1, 2), (2, 1, 3);
select id, a, b, count(*) from pk group by id order by id;
select p.a, count(*) from pk p join t on t.k = p.id group by p.id order by p.id;
select a, b from pk group by a;
select count(distinct (g, k)), count(distinct g || k) from t;
select count(distinct *) from t;
select count(distinct s, k) from t;
select string_agg(distinct s, ',' order by s desc), string_agg(s, ',' order by i desc) from t;
select string_agg(distinct s, ',' order by i) from t;
select string_agg(s order by s, ',') from t;
select string_agg(s order by s, i) from t;
select nosuch(s order by s, i) from t;
select pg_catalog.sum(s) from t;
select nosuch.sum(s order by s) from t;
select string_agg(s) from t;
select string_agg(s, null), string_agg(s, s), string_agg(null::text, ',') from t where g = 'a';
select percentile_cont(1.5) within group (order by i) from t;
select percentile_cont(0.5) from t;
select percentile_cont(0.5) within group (order by s) from t;
select percentile_cont(null) within group (order by i), percentile_disc(0) within group (order by i), percentile_cont(0.3) within group (order by i desc), percentile_cont(0.5) within group (order by interval '1 day' * i) from t;
select mode() within group (order by s), mode() within group (order by s desc) from t;
select rank(1, 'x') within group (order by i, s) from t;
select rank('a') within group (order by i) from t;
select rank() within group (order by i) from t;
select sum(i order by i), min(i order by s) from t;
select sum(s) from t;
select avg(d) from t;
select sum(b) from t;
select max(b) from t;
select min(g), max(array[1,2]) from t;
select nosuch(i) from t;
select sum(i, k) from t;
select count(*) filter (where nosuch) from t;
select count(*) filter (where i) from t;
select array_agg(i) filter (where i > 100), string_agg(s, ',') filter (where false), count(*) filter (where false) from t;
select sum(x) from (values (interval '1 day'), (interval '2 hours'), (null)) v(x);
select avg(x), min(x), max(x) from (values (interval '1 day'), (interval '2 hours'), (null)) v(x);
select max(x), min(x) from (values ('1.2.3.4'::inet), ('::1')) v(x);
select array_agg(row(g, k) order by i) from t where i < 3;
select json_agg(t order by i, g) from t where i < 3;
-- @differs there is no XML
select xmlagg(null) from t;

-- Window functions: first those whose value does not depend on the order of equal rows.
-- @each win = rank() | dense_rank() | percent_rank() | cume_dist() | count(*) | sum(i) | avg(n) | min(s) | max(d) | bool_or(b) | count(i) filter (where k = 1) | sum(i) filter (where b)
-- @each over = () | (order by i) | (partition by g order by i) | (partition by g) | (order by k) | (order by k desc nulls last, i) | (order by i rows between 1 preceding and 1 following) | (order by i rows unbounded preceding) | (order by i rows between current row and unbounded following) | (order by k range between 1 preceding and current row) | (order by k groups between 1 preceding and 1 following) | (order by i rows between 2 following and 3 following) | (order by i rows between 3 preceding and 2 preceding) | (order by i rows between unbounded preceding and unbounded following exclude current row) | (order by k range between unbounded preceding and current row exclude ties) | (order by k groups current row exclude group) | (order by d range between interval '1 day' preceding and interval '1 day' following) | (order by n range between 1.5 preceding and 1.5 following) | (order by k desc range between 1 following and unbounded following)
select i, g, k, {win} over {over} as w from (select * from t order by i nulls last, k, g) t order by i, g, k, w;
-- The others show it, so that here u makes every row different.
-- @each win = row_number() | ntile(3) | lag(i) | lead(i) | lag(i, 2, -1) | lead(s, 1, 'none') | first_value(i) | last_value(i) | nth_value(i, 2) | array_agg(i) | string_agg(s, ',')
-- @each over = (order by u) | (partition by g order by u) | (partition by k order by u desc) | (order by k, u) | (order by k desc nulls last, u) | (order by g, u rows between 1 preceding and 1 following) | (order by u rows unbounded preceding) | (order by k, u rows between current row and unbounded following) | (order by u range between 1 preceding and current row) | (order by k, u groups between 1 preceding and 1 following) | (order by u rows between 2 following and 3 following) | (order by u rows between unbounded preceding and unbounded following exclude current row) | (order by u range between unbounded preceding and current row exclude ties) | (order by u groups current row exclude group) | (order by u desc range between 1 following and unbounded following)
select u, {win} over {over} as w from (select *, row_number() over (order by i nulls last, k, g) as u from t) t order by u;
select sum(sum(i)) over (order by g), g, rank() over (order by count(*) desc, g) from t group by g order by g;
select g, sum(i) over w, count(*) over (w rows 1 preceding) from t window w as (partition by g order by i) order by g, i;
select sum(i) over w2 from t window w1 as (partition by g), w2 as (w1 order by i) order by 1;
select sum(i) over (w order by i) from t window w as (order by k);
select sum(i) over nosuch from t;
select row_number() from t;
select abs(i) over () from t;
select sum(row_number() over ()) from t;
select row_number() over (order by row_number() over ()) from t;
select lag(i, 1, 'x') over () from t;
select ntile(0) over () from t;
select ntile(null) over () from t;
select nth_value(i, 0) over () from t;
select sum(i) over (order by i rows between 1 following and 1 preceding) from t;
select sum(i) over (order by i rows between -1 preceding and current row) from t;
select sum(i) over (order by i, k range 1 preceding) from t;
select sum(i) over (rows between null preceding and current row) from t;
select sum(i) over (order by i range between -1 preceding and current row) from t;
select sum(i) over (order by s range 1 preceding) from t;
select sum(i) over (groups 1 preceding) from t;
select sum(i) over (order by i rows i preceding) from t;
select sum(distinct i) over () from t;
select sum(i order by i) over () from t;
select i from t where rank() over (order by i) = 1;
select i from t order by rank() over (order by i desc), i, g limit 3;
select distinct rank() over (order by k) from t order by 1;
select g, first_value(i) over (partition by g order by i desc nulls last), last_value(i) over (partition by g order by i rows between current row and unbounded following) from t order by 1, 2, 3;
select rank() over (order by i) + 1, sum(i) over (order by i) / count(*) over () from t order by 1, 2;
select lag(i) ignore nulls over (order by i) from t;

-- of equal values that look different the last one stands
select min(x), max(x) from (values (1.0), (1.00), (1), (null)) v(x);
select min(x), max(x) from (values (interval '1 month'), ('30 days'), (null)) v(x);
select i, min(x) over (order by i), max(x) over (order by i) from (values (1, 2.0), (2, 2.00), (3, 2)) v(i, x);

-- GROUPING in subqueries, and columns that depend on the primary key in all grouping sets
create table gs (a int primary key, b int, c int, d int);
insert into gs values (1, 1, 1, 1), (2, 2, 2, 2), (3, 1, 2, 3);
select a, d, grouping(a, b, c) from gs group by grouping sets ((a, b), (a, c)) order by 1, 2, 3;
select a, d from gs group by grouping sets ((a, b), (c));
select a, d, count(*) from gs group by rollup (a);
select b, (select grouping(b)) from gs group by rollup (b) order by 1, 2;
select b, (select grouping(b, c) + x from (values (10)) v(x)), count(*) from gs group by cube (b, c) order by 1, 2, 3;
select b from gs group by rollup (b) having (select grouping(b)) = 1;
select b, (select grouping(a)) from gs group by rollup (b);
select b, (select (select grouping(b) + grouping(x) from (values (1)) w(y)) from (values (10)) v(x) group by rollup (x) limit 1) from gs group by b order by 1;
-- The first value is infinite or NaN.
select covar_pop(1::float8, 'inf'::float8), covar_pop('nan'::float8, 1::float8), covar_samp(1::float8, 'inf'::float8), regr_sxx(1::float8, 'inf'::float8), regr_syy(1::float8, 'inf'::float8), regr_sxy('inf'::float8, 1::float8), corr(1::float8, 'inf'::float8);
select covar_pop(x, y), corr(x, y), regr_sxx(x, y) from (values ('inf'::float8, 1::float8), (1, 2)) v(x, y);
-- An aggregate of the outer query in its own FROM clause
select 1 from gs, lateral (select max(gs.a) from (values (1)) v(x)) s;
select 1 from gs, lateral (select max(gs.a + x) from (values (1)) v(x)) s;
select (select m from (select max(gs.a) as m) s) from gs;
create table words (w varchar(10), n int);
insert into words values ('b', 1), ('a', 1), ('a', 2);
select string_agg(distinct w, ',' order by w), string_agg(distinct w::text, ',' order by w::text) from words;
select string_agg(distinct w, ',' order by w::text) from words;
select array_agg(w order by w using ~>~), array_agg(w order by w using ~<~) from words;
select rank(n) within group (order by n) from words;
select n, rank(n) within group (order by n) from words group by n order by n;
select count() over () from words;
create table lockrow (x xid, n int);
insert into lockrow values ('1', 1), ('1', 2), ('2', 3);
select x, count(*) from lockrow group by x order by x::text;
select count(distinct x) from lockrow;
select count(*) from (select distinct x from lockrow) q;
select x from lockrow union select x from lockrow order by 1;

select a, rank(a) within group (order by b) from (values (1, 1, 1), (3, 2, 2)) v(a, b, c) group by a, rollup (c) order by 1, 2;
-- @differs the argument would have to be NULL in the total
select a, rank(a) within group (order by b) from (values (1, 1), (3, 2)) v(a, b) group by rollup (a) order by 1;

-- Two output columns with the same expression are two keys of grouping sets. PostgreSQL sorts by only one of them.
select x as a, x as b from (values (1), (2)) v(x) group by a, rollup (b);
select x + 1 as a, x + 1 as b, count(*) from (values (1), (2)) v(x) group by grouping sets (a, b);
select x as a, x as b from (values (1), (2)) v(x) group by rollup (b), x;
select x as a, x as b from (values (1), (2)) v(x) group by rollup (b);
select x as a, x as b, grouping(x) from (values (1), (2)) v(x) group by distinct cube (1, 2, 2);
select * from (select x as a, x as b from (values (1), (2)) v(x) group by cube (a, b)) s where a = 1 and b is null;
select x collate "en-x-icu" as a, x collate "en-x-icu" as b from (values ('a'), ('B')) v(x) group by rollup (a, b);
create table twice_grouped (x int primary key, y int);
insert into twice_grouped values (1, 10), (2, 10);
select x a, x b from twice_grouped group by rollup (b), a having x is null;
select x a, x b, x + 1, (select x), sum(x) over (partition by x) from twice_grouped group by rollup (b), a;
select x a, x b, x + 1, grouping(x) from twice_grouped group by grouping sets ((b), (a, b));
select x a, x b, x c, x + 0 from twice_grouped group by grouping sets (c, a, b);
select x a, x b, y from twice_grouped group by rollup (a), b;
select x a, x b, y from twice_grouped group by rollup (b), a;

-- An omitted row is NULL as a whole. An omitted constant does not change other expressions with this constant.
select row(x, y) a, count(*) from twice_grouped group by rollup (a);
select row(x, y), x from twice_grouped group by rollup (row(x, y)), x order by 1, 2;
select 1 a, 1 b, 1 c, x + 1 from twice_grouped group by rollup (b), x;
select 1 a, count(*) from twice_grouped group by rollup (a) having count(*) > 1;
select 1 + 1, (1 + 1) * 2, 1::int8 + 1 from twice_grouped group by rollup (1 + 1, 1::int8);
select 1 k, count(*) over (partition by 1), rank() over (order by 1) from twice_grouped group by rollup (k);
select count(*), grouping(1 + 1) from twice_grouped group by rollup (1 + 1) order by 1 + 1 desc;
prepare grouped_parameter(int) as select $1 a, $1 b, $1 + 1 from twice_grouped group by rollup (a);
execute grouped_parameter(3);
alter table twice_grouped add c int generated always as (20) virtual;
select x, c, c + 1 from twice_grouped group by grouping sets (x, c) having c = 20;
select (c + 1) * 2 from twice_grouped group by rollup (c + 1);
