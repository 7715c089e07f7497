-- The objects of the extension. Only roles with USAGE on the schema can reach them.
CREATE SCHEMA cron;
CREATE SEQUENCE cron.jobid_seq;
CREATE SEQUENCE cron.runid_seq;
CREATE TABLE cron.job (
  jobid bigint PRIMARY KEY DEFAULT nextval('cron.jobid_seq'), schedule text NOT NULL, command text NOT NULL,
  nodename text NOT NULL DEFAULT 'localhost', nodeport int NOT NULL DEFAULT current_setting('port')::int,
  database text NOT NULL DEFAULT current_database(), username text NOT NULL DEFAULT current_user, active boolean NOT NULL DEFAULT true, jobname text,
  CONSTRAINT jobname_username_uniq UNIQUE (jobname, username),
  CONSTRAINT job_size CHECK (octet_length(schedule) <= 500 AND octet_length(database) < 64 AND octet_length(command) <= 1048576));
CREATE TABLE cron.job_run_details (
  jobid bigint, runid bigint PRIMARY KEY DEFAULT nextval('cron.runid_seq'), job_pid int, database text, username text, command text,
  status text, return_message text, start_time timestamptz, end_time timestamptz);
SELECT pg_extension_config_dump(name, '') FROM unnest('{cron.job,cron.jobid_seq,cron.job_run_details,cron.runid_seq}'::regclass[]) name;

-- The next run of a job is at its first time after since. runid is the run that has not ended yet.
-- A row outlives its job, because it also guards the details of the runs.
CREATE TABLE cron.job_state (jobid bigint PRIMARY KEY, username text NOT NULL, userid oid, since timestamptz NOT NULL, runid bigint, databaseid oid);
CREATE INDEX ON cron.job_state (runid) WHERE runid IS NOT NULL;
-- The only row has the number of the scheduler in spanlite_jobs.
CREATE TABLE cron.scheduler (job bigint NOT NULL);

INSERT INTO cron.scheduler VALUES (cron_start_scheduler(0));

CREATE FUNCTION cron.start() RETURNS bigint LANGUAGE sql SET search_path = pg_catalog, pg_temp AS $$
  UPDATE cron.job_state SET since = clock_timestamp() WHERE NOT (SELECT cron_is_scheduler(job) FROM cron.scheduler);
  UPDATE cron.scheduler SET job = cron_start_scheduler(job) RETURNING job $$;

-- A role that has taken the name of a dropped or renamed one does not get its jobs.
CREATE FUNCTION cron.is_orphan(bigint, text) RETURNS boolean STABLE SECURITY DEFINER LANGUAGE sql SET search_path = pg_catalog, pg_temp AS $$
  SELECT EXISTS (SELECT FROM cron.job_state WHERE jobid = $1 AND username = $2 AND userid IS DISTINCT FROM to_regrole(quote_ident($2))::oid) $$;

ALTER TABLE cron.job ENABLE ROW LEVEL SECURITY;
ALTER TABLE cron.job_run_details ENABLE ROW LEVEL SECURITY;
ALTER TABLE cron.job_state ENABLE ROW LEVEL SECURITY;
ALTER TABLE cron.scheduler ENABLE ROW LEVEL SECURITY;
CREATE POLICY cron_job_policy ON cron.job USING (username = current_user AND NOT cron.is_orphan(jobid, username));
CREATE POLICY cron_job_run_details_policy ON cron.job_run_details USING (username = current_user AND NOT cron.is_orphan(jobid, username));
-- With a jobid, an upsert could lock the job of another role.
GRANT SELECT, INSERT (schedule, command, nodename, nodeport, database, username, active, jobname), UPDATE, DELETE ON cron.job TO PUBLIC;
GRANT SELECT, DELETE ON cron.job_run_details TO PUBLIC;
GRANT SELECT, USAGE ON cron.jobid_seq TO PUBLIC;
GRANT SELECT ON cron.runid_seq TO PUBLIC;

-- With the rights of the caller, the count would evaluate the policy for each job.
CREATE FUNCTION cron.has_too_many(text) RETURNS boolean SECURITY DEFINER LANGUAGE sql SET search_path = pg_catalog, pg_temp AS $$
  SELECT count(*) > 1000 FROM cron.job WHERE username = $1 $$;

-- Policies are not enough, because a role with BYPASSRLS could write a job for a superuser.
CREATE FUNCTION cron.authorize() RETURNS trigger LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF (SELECT rolsuper FROM pg_roles WHERE rolname = current_user) THEN
    RETURN NULL;
  ELSIF old.username <> current_user OR new.username <> current_user OR new.jobid <> old.jobid THEN
    RAISE insufficient_privilege USING MESSAGE = 'must be superuser to change a job of another role, or the number of a job';
  ELSIF tg_op = 'INSERT' THEN
    IF new.jobid <> currval('cron.jobid_seq') THEN
      RAISE insufficient_privilege USING MESSAGE = 'must be superuser to choose the number of a job, or to insert several jobs in one statement';
    ELSIF cron.has_too_many(new.username) THEN
      RAISE program_limit_exceeded USING MESSAGE = 'a role can have at most 1000 jobs';
    END IF;
  END IF;
  RETURN NULL;
END $$;

CREATE FUNCTION cron.note_change() RETURNS trigger SECURITY DEFINER LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF tg_relid <> 'cron.job'::regclass THEN
    RAISE insufficient_privilege;
  ELSIF tg_name = 'note_owner' THEN
    INSERT INTO cron.job_state VALUES (new.jobid, new.username, to_regrole(quote_ident(new.username)), clock_timestamp())
      ON CONFLICT (jobid) DO UPDATE SET username = excluded.username, userid = excluded.userid, since = excluded.since;
  ELSIF tg_name = 'note_place' THEN
    UPDATE cron.job_state SET databaseid = (SELECT oid FROM pg_database WHERE datname = new.database) WHERE jobid = new.jobid;
    RETURN NULL;
  ELSIF (new.schedule, new.active) <> (old.schedule, old.active) THEN
    UPDATE cron.job_state SET since = clock_timestamp() WHERE jobid = new.jobid;
  END IF;
  IF tg_op = 'INSERT' AND NOT (SELECT cron_is_scheduler(job) FROM cron.scheduler) THEN
    RAISE WARNING 'the jobs of this database do not run' USING HINT = 'A superuser can start them with SELECT cron.start().';
  END IF;
  RETURN NULL;
END $$;
REVOKE ALL ON FUNCTION cron.note_change, cron.start FROM PUBLIC;

-- The privilege TRIGGER is enough to replace an ordinary trigger, but not a constraint trigger. They fire in the order of their names.
CREATE CONSTRAINT TRIGGER authorize AFTER INSERT OR UPDATE OR DELETE ON cron.job FOR EACH ROW EXECUTE FUNCTION cron.authorize();
CREATE CONSTRAINT TRIGGER note_owner AFTER INSERT OR UPDATE OF jobid, username ON cron.job FOR EACH ROW EXECUTE FUNCTION cron.note_change();
CREATE CONSTRAINT TRIGGER note_place AFTER INSERT OR UPDATE OF jobid, database ON cron.job FOR EACH ROW EXECUTE FUNCTION cron.note_change();
CREATE CONSTRAINT TRIGGER note_times AFTER UPDATE ON cron.job FOR EACH ROW EXECUTE FUNCTION cron.note_change();
ALTER TABLE cron.job ENABLE ALWAYS TRIGGER authorize, ENABLE ALWAYS TRIGGER note_owner, ENABLE ALWAYS TRIGGER note_place, ENABLE ALWAYS TRIGGER note_times;

-- The remaining functions have the rights of their callers. Their checks only report early what would make each run fail.
CREATE FUNCTION cron.check_job(schedule text, database text, username text) RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  PERFORM cron_check_schedule(schedule);
  IF username <> current_user AND NOT (SELECT rolsuper FROM pg_roles WHERE rolname = current_user) THEN
    RAISE insufficient_privilege USING MESSAGE = 'must be superuser to create a job for another role';
  ELSIF NOT has_database_privilege(username::name, database, 'CONNECT') THEN
    RAISE insufficient_privilege USING MESSAGE = format('User %s does not have CONNECT privilege on %s', username, database);
  ELSIF NOT (SELECT rolcanlogin FROM pg_roles WHERE rolname = username) THEN
    RAISE insufficient_privilege USING MESSAGE = format('role "%s" can not log in', username);
  END IF;
END $$;

CREATE FUNCTION cron.schedule_in_database(job_name text, schedule text, command text, database text, username text = NULL, active boolean = true)
RETURNS bigint LANGUAGE sql SET search_path = pg_catalog, pg_temp AS $$
  SELECT cron.check_job($2, $4, coalesce($5, current_user::text));
  INSERT INTO cron.job (jobname, schedule, command, database, username, active)
    VALUES ($1, $2, $3, coalesce($4, current_database()::text), coalesce($5, current_user::text), coalesce($6, true))
    ON CONFLICT (jobname, username) DO UPDATE SET schedule = $2, command = $3, database = excluded.database RETURNING jobid $$;

CREATE FUNCTION cron.schedule(job_name text, schedule text, command text) RETURNS bigint
  RETURN cron.schedule_in_database($1, $2, $3, current_database()::text);
CREATE FUNCTION cron.schedule(schedule text, command text) RETURNS bigint STRICT RETURN cron.schedule(NULL, $1, $2);

CREATE FUNCTION cron.alter_job(job_id bigint, schedule text = NULL, command text = NULL, database text = NULL, username text = NULL, active boolean = NULL)
RETURNS void LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  IF num_nonnulls($2, $3, $4, $5, $6) = 0 THEN
    RAISE invalid_parameter_value USING MESSAGE = 'no updates specified';
  END IF;
  PERFORM cron_check_schedule($2);
  PERFORM cron.check_job(NULL, coalesce($4, j.database), coalesce($5, j.username)) FROM cron.job j WHERE jobid = $1 AND num_nonnulls($4, $5) > 0;
  UPDATE cron.job SET database = $4 WHERE jobid = $1 AND $4 IS NOT NULL;
  UPDATE cron.job SET username = $5 WHERE jobid = $1 AND $5 IS NOT NULL;
  UPDATE cron.job j SET schedule = coalesce($2, j.schedule), command = coalesce($3, j.command), active = coalesce($6, j.active) WHERE jobid = $1;
  IF NOT found THEN
    RAISE internal_error USING MESSAGE = format('Job %s does not exist or you don''t own it', $1);
  END IF;
END $$;

CREATE FUNCTION cron.unschedule(job_id bigint) RETURNS boolean STRICT LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  DELETE FROM cron.job WHERE jobid = job_id;
  IF NOT found THEN
    RAISE internal_error USING MESSAGE = format('could not find valid entry for job %s', job_id);
  END IF;
  RETURN true;
END $$;

CREATE FUNCTION cron.unschedule(job_name text) RETURNS boolean STRICT LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
  DELETE FROM cron.job WHERE jobname = job_name AND username = current_user;
  IF NOT found THEN
    RAISE internal_error USING MESSAGE = format('could not find valid entry for job %L', job_name);
  END IF;
  RETURN true;
END $$;
