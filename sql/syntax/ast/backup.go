package ast

import "github.com/spanlite/spanlite/sql/quote"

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

// backup writes a statement about backups.
func (f *formatter) backup(s Statement) {
	var options []Option
	switch s := s.(type) {
	case *Backup:
		f.w("BACKUP INTO ")
		f.wIf(s.Incremental, "LATEST IN ")
		f.str(s.URL)
		options = s.Options
	case *ShowBackups:
		f.w("SHOW BACKUPS IN ", quote.Literal(s.URL))
		options = s.Options
	case *CreateSchedule:
		f.w("CREATE SCHEDULE ")
		f.wIf(s.IfNotExists, "IF NOT EXISTS ")
		f.w(quote.Ident(s.Name), " FOR BACKUP INTO ", quote.Literal(s.URL), " RECURRING ", quote.Literal(s.Recurring))
		f.wIf(s.Full != "", " FULL BACKUP "+quote.Literal(s.Full))
		options = s.Options
	case *DropSchedule:
		f.w("DROP SCHEDULE ")
		f.wIf(s.IfExists, "IF EXISTS ")
		f.ident(s.Name)
	}
	if options != nil {
		f.w(" WITH ")
		f.relOptions(options)
	}
}
