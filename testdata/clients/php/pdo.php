<?php
// PDO with its PostgreSQL driver: real and emulated prepared statements, large values, COPY, notifications.
require 'harness.php';

$db = new PDO($dsn, $url['user'], null, [PDO::ATTR_ERRMODE => PDO::ERRMODE_EXCEPTION]);

check('PHP PDO', phpversion('pdo_pgsql'), [
    'types' => function () use ($db) {
        $db->exec("create table item (id serial primary key, name text not null unique, price numeric(8,2), sold bool, data bytea, made timestamptz default now())");
        $st = $db->prepare('insert into item (name, price, sold, data) values (?, ?, ?, ?)');
        foreach ([['a', '1.50', true, "\0\xff"], ['b', null, false, null]] as $row) {
            $st->bindValue(1, $row[0]);
            $st->bindValue(2, $row[1]);
            $st->bindValue(3, $row[2], PDO::PARAM_BOOL);
            $st->bindValue(4, $row[3], PDO::PARAM_LOB);
            $st->execute();
        }
        same('2', $db->lastInsertId());
        same('2', $db->lastInsertId('item_id_seq'));
        $row = $db->query("select id, name, price, sold, data, 1.5::float8 as f, 1::int8 as big from item where id = 1")->fetch(PDO::FETCH_ASSOC);
        same("\0\xff", stream_get_contents($row['data']));
        unset($row['data']);
        same(['id' => 1, 'name' => 'a', 'price' => '1.50', 'sold' => true, 'f' => '1.5', 'big' => 1], $row);
    },
    'column metadata' => function () use ($db) {
        $st = $db->query('select id, name, price from item');
        $meta = [$st->getColumnMeta(0), $st->getColumnMeta(2)];
        same(['int4', 'item', 'numeric', 23], [$meta[0]['native_type'], $meta[0]['table'], $meta[1]['native_type'], $meta[0]['pgsql:oid']]);
    },
    'statements by name, and emulated' => function () use ($db) {
        foreach ([false, true] as $emulated) {
            $st = $db->prepare('select name from item where name = :n or price > :p order by name', [PDO::ATTR_EMULATE_PREPARES => $emulated]);
            $st->execute(['n' => 'b', 'p' => 1]);
            same(['a', 'b'], $st->fetchAll(PDO::FETCH_COLUMN));
        }
    },
    'cursors that scroll' => function () use ($db) {
        $db->beginTransaction();
        $st = $db->prepare('select i from generate_series(1, 10) i', [PDO::ATTR_CURSOR => PDO::CURSOR_SCROLL]);
        $st->execute();
        $at = fn (int $how, int $n = 0) => $st->fetch(PDO::FETCH_NUM, $how, $n)[0];
        same([1, 10, 9, 5], [$at(PDO::FETCH_ORI_NEXT), $at(PDO::FETCH_ORI_LAST), $at(PDO::FETCH_ORI_PRIOR), $at(PDO::FETCH_ORI_ABS, 5)]);
        $db->commit();
    },
    'transactions and errors' => function () use ($db) {
        $db->beginTransaction();
        same(true, $db->inTransaction());
        refused('23505', fn () => $db->exec("insert into item (name) values ('a')"));
        refused('25P02', fn () => $db->exec("insert into item (name) values ('c')"));
        $db->rollBack();
        refused('42P01', fn () => $db->query('select * from nothing'));
        refused('22012', fn () => $db->query('select 1/0'));
        same(2, (int) $db->query('select count(*) from item')->fetchColumn());
    },
    'COPY' => function () use ($db) {
        $db->exec('create table line (a int, b text)');
        same(true, $db->pgsqlCopyFromArray('line', ["1\tx", "2\t\\N"]));
        same(["1\tx\n", "2\t\\N\n"], $db->pgsqlCopyToArray('line'));
        $file = tempnam(sys_get_temp_dir(), 'copy');
        same(true, $db->pgsqlCopyToFile('line', $file, ';', 'null'));
        same(true, $db->pgsqlCopyFromFile('line', $file, ';', 'null'));
        unlink($file);
        same(4, (int) $db->query('select count(*) from line')->fetchColumn());
    },
    'notifications' => function () use ($db, $dsn, $url) {
        $db->exec('listen news');
        (new PDO($dsn, $url['user']))->exec("notify news, 'hello'");
        $got = $db->pgsqlGetNotify(PDO::FETCH_ASSOC, 5000);
        same(['news', 'hello'], [$got['message'], $got['payload']]);
        same(false, $db->pgsqlGetNotify(PDO::FETCH_ASSOC, 10));
    },
    'persistent connections' => function () use ($dsn, $url) {
        foreach ([1, 2] as $ignored) {
            $db = new PDO($dsn, $url['user'], null, [PDO::ATTR_PERSISTENT => true]);
            same(1, (int) $db->query('select 1')->fetchColumn());
        }
        same(true, str_starts_with($db->getAttribute(PDO::ATTR_SERVER_VERSION), '18'));
    },
]);
