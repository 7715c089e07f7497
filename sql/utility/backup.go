package utility

import (
	"context"
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv/hlc"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/schemachange/clone"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/syntax/parser"
	"github.com/spanlite/spanlite/sql/types"
)

// This file executes BACKUP, SHOW BACKUPS, CREATE SCHEDULE and DROP SCHEDULE. It checks privileges and options, and leaves the work
// to the server.

// Backups writes and lists backups. The server implements it.
type Backups interface {
	// Start starts the job of a backup, and returns its ID.
	Start(ctx context.Context, req BackupRequest) (job uint64, err error)
	// Wait waits for the job of a backup.
	Wait(ctx context.Context, job uint64) (BackupInfo, error)
	// List returns the backups in a location, oldest first.
	List(ctx context.Context, target BackupTarget) ([]BackupInfo, error)
	// StartRestore starts the job of a restore into the running cluster, and returns its ID and the moment that it restores. gap describes
	// the gap that RestoreRequest.AllowGap has accepted, or is empty.
	StartRestore(ctx context.Context, req RestoreRequest) (job uint64, at hlc.Timestamp, gap string, err error)
	// CreateSchedule starts the job of a schedule. The code of the error is DuplicateObject if the name is in use.
	CreateSchedule(ctx context.Context, schedule BackupSchedule) error
	// DropSchedule ends a schedule if owns accepts its creator. The code of the error is UndefinedObject if there is none with the name.
	DropSchedule(ctx context.Context, name string, owns func(creator catalog.ID) bool) error
}

// BackupTarget is a location of backups. It contains secrets.
type BackupTarget struct {
	URL string `json:"url"`
	// KeyFile is the path of the key on this node, or empty. The server replaces it by Key before it stores the target.
	KeyFile string `json:"-"`
	Key     []byte `json:"key,omitempty"`
	// SealedURL is set in a stored target with secrets. URL then lacks its parameters, and Key is sealed too.
	SealedURL string `json:"sealed_url,omitempty"`
}

// BackupRequest describes one backup.
type BackupRequest struct {
	BackupTarget
	Incremental bool       `json:"incremental"`
	Creator     catalog.ID `json:"-"`
}

// BackupSchedule describes periodic backups.
type BackupSchedule struct {
	BackupTarget
	Name string `json:"name"`
	// Recurring is the cron expression for all backups. Full is that for the full ones, or "" if all are full.
	Recurring string `json:"recurring"`
	Full      string `json:"full,omitempty"`
	// Archive is the interval at which changes are archived, or 0 for none.
	Archive time.Duration `json:"archive,omitempty"`
	// Retention is how long each moment stays restorable, or 0 for ever.
	Retention time.Duration `json:"retention,omitempty"`
	// Rehearse is the cron expression for the rehearsals of a restore, or "" for none.
	Rehearse string     `json:"rehearse,omitempty"`
	Creator  catalog.ID `json:"-"`
}

// BackupInfo describes a backup, or a period of continuous archiving.
type BackupInfo struct {
	// Kind is full, incremental or archive. Start is 0 for a full backup.
	Kind  string        `json:"kind"`
	Start hlc.Timestamp `json:"start"`
	End   hlc.Timestamp `json:"end"`
	// Rows and Bytes are the number of stored rows or versions, and their size in the location. Archives have neither.
	Rows  int64 `json:"rows"`
	Bytes int64 `json:"bytes"`
	// RestorableFrom and RestorableTo bound the period around End in which every moment can be restored. They are 0 if End cannot
	// be restored.
	RestorableFrom hlc.Timestamp `json:"restorable_from"`
	RestorableTo   hlc.Timestamp `json:"restorable_to"`
}

// The result columns of BACKUP and SHOW BACKUPS.
var (
	BackupColumns = []session.Column{
		{Name: "job", Type: types.Int8}, {Name: "end_time", Type: types.TimestampTZ}, {Name: "rows", Type: types.Int8}, {Name: "bytes", Type: types.Int8},
	}
	ShowBackupsColumns = []session.Column{
		{Name: "kind", Type: types.Text}, {Name: "start_time", Type: types.TimestampTZ}, {Name: "end_time", Type: types.TimestampTZ},
		{Name: "rows", Type: types.Int8}, {Name: "bytes", Type: types.Int8},
		{Name: "restorable_from", Type: types.TimestampTZ}, {Name: "restorable_to", Type: types.TimestampTZ},
	}
)

// BackupStatement executes a statement about backups.
func (u *Runner) BackupStatement(source *parser.Statement, formats []int16) error {
	st := source.AST
	// A restore would give the role the rows of others.
	if _, restores := st.(*ast.Restore); restores && !u.State.IsSuperuser() {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser to restore backups")
	}
	if err := u.requireRole(catalog.RoleCreateBackup, "manage backups"); err != nil {
		return err
	}
	if show, ok := st.(*ast.ShowBackups); ok {
		return u.showBackups(show, formats)
	}
	if !u.State.Txn.RunAlone() {
		return sqlstate.New(sqlstate.ActiveSQLTransaction, "%s cannot run inside a transaction block", st.Tag())
	}
	if err := u.State.CheckWritable(st); err != nil {
		return err
	}
	switch st := st.(type) {
	case *ast.Backup:
		return u.backup(source, st, formats)
	case *ast.Restore:
		return u.restore(source, st)
	case *ast.CreateSchedule:
		return u.createSchedule(source, st)
	}
	drop := st.(*ast.DropSchedule)
	owns := func(creator catalog.ID) bool { return u.State.Catalog().Rights().HasRightsOf(u.State.UserID, creator) }
	return u.scheduleChanged(source, u.Backups.DropSchedule(u.State.Ctx, drop.Name, owns), drop.IfExists, sqlstate.UndefinedObject)
}

func (u *Runner) backup(source *parser.Statement, st *ast.Backup, formats []int16) error {
	o, err := u.targetOptions(st.URL, st.Options, "detached")
	if err != nil {
		return err
	}
	req := BackupRequest{BackupTarget{URL: st.URL, KeyFile: o.keyFile}, st.Incremental, u.State.UserID}
	job, err := u.Backups.Start(u.State.Ctx, req)
	if err != nil {
		return err
	}
	u.Recorder.AuditCommitted(source)
	row := types.Row{types.NewInt(int64(job)), types.Null, types.Null, types.Null}
	if !o.detached {
		b, err := u.Backups.Wait(u.State.Ctx, job)
		if err != nil {
			return err
		}
		row[1], row[2], row[3] = backupTime(b.End), types.NewInt(b.Rows), types.NewInt(b.Bytes)
	}
	return u.State.Client.SendRows(BackupColumns, formats, []types.Row{row})
}

func (u *Runner) showBackups(st *ast.ShowBackups, formats []int16) error {
	o, err := u.targetOptions(st.URL, st.Options)
	if err != nil {
		return err
	}
	list, err := u.Backups.List(u.State.Ctx, BackupTarget{URL: st.URL, KeyFile: o.keyFile})
	if err != nil {
		return err
	}
	rows := make([]types.Row, len(list))
	for i, b := range list {
		rows[i] = types.Row{
			types.NewString(b.Kind), backupTime(b.Start), backupTime(b.End), types.NewInt(b.Rows), types.NewInt(b.Bytes),
			backupTime(b.RestorableFrom), backupTime(b.RestorableTo),
		}
		if b.Kind == "archive" {
			rows[i][3], rows[i][4] = types.Null, types.Null
		}
	}
	return u.State.Client.SendRows(ShowBackupsColumns, formats, rows)
}

func backupTime(ts hlc.Timestamp) types.Datum {
	if ts == 0 {
		return types.Null
	}
	return types.NewInt(types.TimestampFromTime(ts.Time()))
}

func (u *Runner) createSchedule(source *parser.Statement, st *ast.CreateSchedule) error {
	o, err := u.targetOptions(st.URL, st.Options, "archive", "retention", "rehearse")
	if err != nil {
		return err
	}
	if o.rehearse != "" && !u.State.IsSuperuser() { // a rehearsal takes the disk and the memory of a node
		return sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser to rehearse restores")
	}
	err = u.Backups.CreateSchedule(u.State.Ctx, BackupSchedule{
		URL: st.URL, KeyFile: o.keyFile, Name: st.Name, Recurring: st.Recurring, Full: st.Full,
		Archive: o.archive, Retention: o.retention, Rehearse: o.rehearse, Creator: u.State.UserID,
	})
	return u.scheduleChanged(source, err, st.IfNotExists, sqlstate.DuplicateObject)
}

// scheduleChanged handles the result of a statement about a schedule. If lenient is set, an error with the code is only a notice.
func (u *Runner) scheduleChanged(source *parser.Statement, err error, lenient bool, code sqlstate.Code) error {
	if e, ok := errors.AsType[*sqlstate.Error](err); ok && lenient && e.Code == code {
		u.State.Notice(&sqlstate.Error{Severity: "NOTICE", Code: code, Message: e.Message + ", skipping"})
		return nil
	}
	if err == nil {
		u.Recorder.AuditCommitted(source)
	}
	return err
}

// backupOptions are the options of the statements about backups.
type backupOptions struct {
	keyFile, owner, rehearse string
	detached, allowGap       bool
	archive, retention       time.Duration
}

// parseBackupOptions parses options. It refuses those that are not allowed, and repeated ones.
func parseBackupOptions(list []ast.Option, allowed ...string) (out backupOptions, err error) {
	for i, o := range list {
		switch {
		case o.Namespace != "" || !slices.Contains(allowed, o.Name):
			err = sqlstate.New(sqlstate.SyntaxError, "option \"%s\" not recognized", o.Name).At(o.Pos.Offset())
		case slices.ContainsFunc(list[:i], func(earlier ast.Option) bool { return earlier.Name == o.Name }):
			err = sqlstate.New(sqlstate.SyntaxError, "conflicting or redundant options").At(o.Pos.Offset())
		case o.Name == "detached":
			out.detached, err = session.OptionBool(o)
		case o.Name == "allow_gap":
			out.allowGap, err = session.OptionBool(o)
		case session.OptionText(o) == "":
			err = sqlstate.New(sqlstate.SyntaxError, "%s requires a parameter", o.Name).At(o.Pos.Offset())
		case o.Name == "key_file":
			out.keyFile = session.OptionText(o)
		case o.Name == "owner":
			out.owner = session.OptionText(o)
		case o.Name == "rehearse":
			out.rehearse = session.OptionText(o)
		case o.Name == "archive":
			out.archive, err = ParsePeriod(session.OptionText(o))
		case o.Name == "retention":
			out.retention, err = ParsePeriod(session.OptionText(o))
		}
		if err != nil {
			return out, err
		}
	}
	return out, nil
}

// ParsePeriod parses a positive interval with units, such as 7d or 5 seconds. A month has 31 days, so that a retention is never
// shorter than the user expects.
func ParsePeriod(text string) (time.Duration, error) {
	d, err := types.ParseText(types.IntervalT, text, &types.Settings{})
	if err != nil {
		return 0, err
	}
	if _, err := strconv.ParseFloat(strings.TrimSpace(text), 64); err == nil {
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, "the period %q needs a unit, such as days", text)
	}
	iv := d.Interval()
	nanos := ((float64(iv.Months)*31+float64(iv.Days))*24*3600*1e6 + float64(iv.Micros)) * 1e3
	if nanos <= 0 || nanos >= math.MaxInt64 {
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, "the period %q is out of range", text)
	}
	return time.Duration(nanos), nil
}

// RestoreRequest describes the restore of a database or table into a running cluster.
type RestoreRequest struct {
	BackupTarget
	// At is the moment to restore, or 0 for the latest.
	At hlc.Timestamp
	// AllowGap restores the last moment before a gap in the backups, if the latest moment is behind one.
	AllowGap bool
	Task     clone.RestoreTask
	Creator  catalog.ID
}

// restore executes RESTORE for BackupStatement, which has checked the privileges. It starts a job and waits for it.
// If the statement is cancelled, the job continues.
func (u *Runner) restore(source *parser.Statement, st *ast.Restore) error {
	req, err := u.restoreRequest(st)
	if err != nil {
		return err
	}
	id, at, gap, err := u.Backups.StartRestore(u.State.Ctx, req)
	if err != nil {
		return err
	}
	if gap != "" {
		u.State.Warning(sqlstate.DataCorrupted, "%s", gap)
	}
	u.Recorder.AuditCommitted(source)
	j, err := u.Jobs.Wait(u.State.Ctx, id)
	if j == nil {
		u.State.Warning(sqlstate.QueryCanceled, "job %d continues; CANCEL JOB %d ends it", id, id)
		return err
	}
	notices, err := clone.RestoreOutcome(j, err)
	if err != nil {
		return err
	}
	if req.At == 0 {
		notices = append(notices, "restored as of "+at.Time().UTC().Format(time.RFC3339)+", the latest moment of the backups; later changes are not included")
	}
	for _, text := range notices {
		u.State.Notice(sqlstate.New(sqlstate.SuccessfulCompletion, "%s", text))
	}
	u.State.NoteWrite()
	return u.State.Node.Catalog.Refresh(u.State.Ctx) // the job may have run on another node
}

func (u *Runner) restoreRequest(st *ast.Restore) (req RestoreRequest, err error) {
	o, err := parseBackupOptions(st.Options, "key_file", "owner", "allow_gap")
	if err != nil {
		return req, err
	}
	if req.AllowGap = o.allowGap; o.allowGap && st.AsOf != nil {
		return req, sqlstate.New(sqlstate.SyntaxError, "cannot specify both allow_gap and AS OF SYSTEM TIME")
	}
	req.BackupTarget, req.Creator = BackupTarget{URL: st.URL, KeyFile: o.keyFile}, u.State.UserID
	if req.Task, err = clone.NewRestoreTask(u.State.Catalog(), st); err != nil {
		return req, err
	}
	if o.owner != "" {
		role, err := u.State.Catalog().Role(u.State.Ctx, o.owner)
		if err != nil {
			return req, err
		}
		req.Task.FallbackOwner = role.ID
	}
	if st.AsOf != nil {
		req.At, err = u.Past.BackupTimestamp(st.AsOf)
	}
	return req, err
}
