package sql

import (
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// This file executes SET, SHOW, RESET and DISCARD.

// set executes SET.
func (s *Session) set(st *ast.Set) error {
	if st.Local && !s.txn.inBlock() {
		s.warning(sqlstate.NoActiveSQLTransaction, "SET LOCAL can only be used in transaction blocks")
	}
	if err := s.mayAssign(st.Name); err != nil {
		return err
	}
	switch strings.ToLower(st.Name) {
	case "transaction_isolation", "transaction_read_only", "transaction_deferrable":
		return s.setTransactionVariable(st)
	case "role", "session_authorization":
		return s.setRole(st)
	}
	if st.Default {
		return s.vars.Reset(st.Name, st.Local)
	}
	value, err := settingText(st)
	if err != nil {
		return err
	}
	if value, err = s.assignable(st.Name, value); err != nil {
		return err
	}
	return s.vars.Assign(st.Name, value, st.Local)
}

// assignable returns the text that a setting gets. If the value names an object, it is checked and qualified.
func (s *Session) assignable(name, value string) (string, error) {
	if !strings.EqualFold(name, "default_text_search_config") {
		return value, nil
	}
	id, err := s.eval.names.LookupReg(types.Regconfig, value)
	if err != nil {
		return "", sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for parameter %q: %q", "default_text_search_config", value)
	}
	return s.collection().FullName(s.collection().TextSearch(catalog.ID(id)).Head()), nil
}

// settingText converts the values of a SET statement to the text of the setting. In a list of names, it quotes elements where
// necessary.
func settingText(st *ast.Set) (string, error) {
	list := strings.EqualFold(st.Name, "search_path")
	var b strings.Builder
	for i, v := range st.Values {
		if i > 0 {
			b.WriteString(", ")
		}
		text, err := literalText(v)
		if err != nil {
			return "", err
		}
		if list {
			text = quote.Ident(text)
		}
		b.WriteString(text)
	}
	return b.String(), nil
}

func literalText(e ast.Expr) (string, error) {
	switch v := e.(type) {
	case *ast.String:
		return v.Value, nil
	case *ast.Number:
		return v.Text, nil
	case *ast.Bool:
		return onOff(v.Value), nil
	case *ast.Unary:
		text, err := literalText(v.X)
		return v.Op.Name + text, err
	case *ast.Cast:
		// For example, SET TIME ZONE INTERVAL '+02:00' HOUR TO MINUTE.
		return intervalZone(v)
	}
	return "", sqlstate.New(sqlstate.SyntaxError, "unexpected value in SET").At(e.Position().Offset())
}

// intervalZone converts an interval to the text of a time zone.
func intervalZone(c *ast.Cast) (string, error) {
	text, err := literalText(c.X)
	if err != nil {
		return "", err
	}
	d, err := types.ParseText(types.IntervalT, text, types.DefaultSettings())
	if err != nil {
		return "", err
	}
	iv := d.Interval()
	if iv.Months != 0 || iv.Days != 0 {
		return "", sqlstate.New(sqlstate.InvalidParameterValue, "cannot specify months or days in time zone interval")
	}
	return types.FixedZone(int(iv.Micros / 1e6)).String(), nil
}

// reset executes RESET.
func (s *Session) reset(st *ast.Reset) error {
	if st.Name == "" {
		s.vars.ResetAll()
		return nil
	}
	switch strings.ToLower(st.Name) {
	case "transaction_isolation", "transaction_read_only", "transaction_deferrable":
		return s.setTransactionVariable(&ast.Set{Name: st.Name, Default: true})
	case "role", "session_authorization":
		return s.setRole(&ast.Set{Name: st.Name, Default: true})
	}
	if err := s.mayAssign(st.Name); err != nil {
		return err
	}
	return s.vars.Reset(st.Name, false)
}

// setting returns the value of a variable as SHOW prints it.
func (s *Session) setting(name string) (string, error) {
	switch strings.ToLower(name) {
	case "transaction_isolation", "transaction isolation level":
		if s.txn.block == blockNone {
			return s.vars.DefaultIsolationName, nil
		}
		return s.txn.isolationName, nil
	case "transaction_read_only":
		if s.txn.block == blockNone {
			return onOff(s.vars.DefaultReadOnly), nil
		}
		return onOff(s.txn.readOnly), nil
	case "transaction_deferrable":
		if s.txn.block == blockNone {
			return onOff(s.vars.DefaultDeferrable), nil
		}
		return onOff(s.txn.deferrable), nil
	}
	if v, ok := settings.Lookup(name); ok {
		if v.Private && !s.readsAllSettings() {
			return "", sqlstate.New(sqlstate.InsufficientPrivilege, "must be superuser or have privileges of pg_read_all_settings to examine \"%s\"", v.Name)
		}
		if v.Cluster {
			_, shown := v.Stored(s.clusterSetting(v))
			return shown, nil
		}
	}
	return s.vars.Get(name)
}

// show executes SHOW name and SHOW ALL.
func (s *Session) show(st *ast.Show) (columns []Column, rows []types.Row, err error) {
	columns, err = s.showColumns(st)
	if err != nil {
		return nil, nil, err
	}
	if !showsAll(st) {
		value, err := s.setting(st.Name)
		if err != nil {
			return nil, nil, err
		}
		return columns, []types.Row{{types.NewString(value)}}, nil
	}
	for _, v := range settings.All() {
		if !s.vars.Lists(&v) {
			continue
		}
		value, err := s.setting(v.Name)
		if sqlstate.CodeOf(err) == sqlstate.InsufficientPrivilege {
			continue
		}
		if err != nil {
			return nil, nil, err
		}
		rows = append(rows, types.Row{types.NewString(v.Name), types.NewString(value), types.NewString(v.Desc)})
	}
	return columns, rows, nil
}

// showsAll reports whether a statement is SHOW ALL.
func showsAll(st *ast.Show) bool { return st.Name == "" || strings.EqualFold(st.Name, "all") }

func (s *Session) showColumns(st *ast.Show) ([]Column, error) {
	if showsAll(st) {
		return []Column{{Name: "name", Type: types.Text}, {Name: "setting", Type: types.Text}, {Name: "description", Type: types.Text}}, nil
	}
	name := st.Name
	if v, ok := settings.Lookup(name); ok {
		name = v.Name
	} else if _, err := s.setting(name); err != nil {
		return nil, err
	}
	return []Column{{Name: name, Type: types.Text}}, nil
}

// discard executes DISCARD.
func (s *Session) discard(what string) error {
	if what == "ALL" {
		if !s.txn.claim() {
			return sqlstate.New(sqlstate.ActiveSQLTransaction, "DISCARD ALL cannot run inside a transaction block")
		}
		for _, p := range s.portals {
			s.closePortal(p)
		}
		s.vars.ResetAll()
		if err := s.assumeSessionUser(s.loginRole(), false); err != nil { // also resets SET ROLE
			return err
		}
		s.dropAllPrepared()
		s.notices.UnlistenAll()
		s.unlockAllAdvisory()
	}
	if what == "ALL" || what == "SEQUENCES" {
		s.seq = sequenceState{}
	}
	if what == "ALL" || what == "TEMP" || what == "TEMPORARY" {
		return s.dropTemporary()
	}
	return nil
}
