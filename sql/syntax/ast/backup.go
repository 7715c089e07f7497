package ast

// Backup is BACKUP INTO, or with Incremental set, BACKUP INTO LATEST IN.
type Backup struct {
	Pos
	Incremental bool
	// URL is the location. It may contain secrets.
	URL     string
	Options []Option
}

// ShowBackups is SHOW BACKUPS IN.
type ShowBackups struct {
	Pos
	URL     string
	Options []Option
}

// CreateSchedule is CREATE SCHEDULE ... FOR BACKUP.
type CreateSchedule struct {
	Pos
	Name        string
	IfNotExists bool
	URL         string
	// Recurring is the cron expression for all backups. Full is that for the full ones, or "" if all are full.
	Recurring, Full string
	Options         []Option
}

// DropSchedule is DROP SCHEDULE.
type DropSchedule struct {
	Pos
	Name     string
	IfExists bool
}

// Tag implements Statement.
func (*Backup) Tag() string { return "BACKUP" }

// Tag implements Statement.
func (*ShowBackups) Tag() string { return "SHOW" }

// Tag implements Statement.
func (*CreateSchedule) Tag() string { return "CREATE SCHEDULE" }

// Tag implements Statement.
func (*DropSchedule) Tag() string { return "DROP SCHEDULE" }
