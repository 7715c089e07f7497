// Package observe records what sessions do: for pg_stat_activity, pg_stat_statements, the metrics, the log of the node, the audit
// log and distributed traces. It also explains conflicts in SQL terms.
//
//	Node      what the sessions of a node share: metrics, statistics of statements, recent commits and conflicts
//	Recorder  one session
//
// Each message of the client runs between Recorder.BeginMessage and EndMessage, which log it if the settings ask for this
// (statementlog.go). autoexplain.go logs plans, and lockwatch.go waits for locks. With the default settings, none of them
// allocates, locks or reads the clock.
//
// No output has a secret of a statement (secrets.go).
package observe
