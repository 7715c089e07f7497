package settings

import "testing"

// TestMemory changes settings in functions with SET clauses, savepoints and transactions. It checks that the memory of each
// change is released when the change is undone. Only the name of a custom variable stays.
func TestMemory(t *testing.T) {
	held := int64(0)
	s := New(func(bytes int64) error {
		held += bytes
		return nil
	})
	set := func(name, value string, local bool) {
		t.Helper()
		if err := s.Assign(name, value, local); err != nil {
			t.Fatal(err)
		}
	}
	for range 3 {
		from := s.Mark()
		set("work_mem", "1MB", true)
		set("app.user", "ann", true)
		to := s.Mark()
		set("app.user", "bob", true)
		s.EndScope(from, to)
		if held != recordBytes+int64(len("app.user")) {
			t.Fatalf("%d bytes are held after the end of a scope", held)
		}
	}
	set("app.user", "ann", false)
	s.EndTxn(true)
	kept := held
	mark := s.Mark()
	set("app.user", "a longer name", false)
	s.RollbackTo(mark)
	set("app.user", "a longer name", true)
	s.EndTxn(true)
	if held != kept {
		t.Errorf("%d bytes are held for the same values as before, not %d", held, kept)
	}
}

// TestReload checks that new values of ALTER SYSTEM replace only defaults and its own earlier values.
func TestReload(t *testing.T) {
	s := New(func(int64) error { return nil })
	for _, err := range []error{
		s.AssignStartup("log_statement", "ddl", SystemSource),
		s.AssignStartup("log_duration", "on", SystemSource),
		s.AssignStartup("work_mem", "1MB", "user"),
		s.Assign("statement_timeout", "0", false), // the same value as the default
		s.Assign("lock_timeout", "1s", false),
		s.Reset("lock_timeout", false),
	} {
		if err != nil {
			t.Fatal(err)
		}
	}
	s.EndTxn(true)
	s.Reload(map[string]string{
		"log_statement": "all", "work_mem": "2MB", "statement_timeout": "5s", "lock_timeout": "2s", "app.mode": "x",
		"log_lock_waits": "perhaps", "shared_preload_libraries": "auto_explain",
	})
	expect := func(values map[string]string) {
		t.Helper()
		for name, want := range values {
			if got, _ := s.Get(name); got != want {
				t.Errorf("%s is %q, not %q", name, got, want)
			}
		}
	}
	expect(map[string]string{
		"log_statement": "all", "log_duration": "off", "work_mem": "1MB", "statement_timeout": "0", "lock_timeout": "2s",
		"app.mode": "x", "log_lock_waits": "off",
	})
	if s.Log.Statements != AllStatements || !s.AutoExplain.Loaded {
		t.Errorf("the values have no effect: %+v, %+v", s.Log, s.AutoExplain)
	}
	s.ResetAll()
	expect(map[string]string{"statement_timeout": "5s", "work_mem": "1MB", "app.mode": "x"})
}

// TestCheckpoints checks that released checkpoints leave one undo record for a variable, and that an earlier mark still works.
func TestCheckpoints(t *testing.T) {
	s := New(func(int64) error { return nil })
	assign := func(value string) {
		c := s.Checkpoint()
		for _, name := range []string{"app.user", "app.tenant"} {
			if err := s.Assign(name, value, true); err != nil {
				t.Fatal(err)
			}
		}
		s.Release(c)
	}
	assign("ann")
	mark := s.Mark()
	for range 100 {
		assign("bob")
	}
	if len(s.undo) != 4 {
		t.Errorf("there are %d undo records", len(s.undo))
	}
	s.RollbackTo(mark)
	if got, _ := s.Custom("app.user"); got != "ann" {
		t.Errorf("the value after the rollback is %q", got)
	}
}
