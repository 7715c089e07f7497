create table half ();
commit;
