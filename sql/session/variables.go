package session

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr/builtins"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
	"github.com/spanlite/spanlite/sql/types"
)

// Variables reads and sets the run-time parameters of a session. It checks privileges, and knows the parameters that are stored
// elsewhere: the roles, the modes of the transaction and the settings of the cluster. It implements expr.Session.
type Variables struct {
	state *State
	// onRole is called before the session assumes a role.
	onRole func(event string, role settings.Role)
	// reloads is the value of Node.reloads for which the settings are up to date.
	reloads uint64
	// standby is the value of in_hot_standby.
	standby bool
}

// NewVariables returns the variables of a session. onRole is called for SET ROLE and SET SESSION AUTHORIZATION.
func NewVariables(s *State, onRole func(event string, role settings.Role)) *Variables {
	vs := &Variables{state: s, onRole: onRole}
	s.Eval.Session = vs
	return vs
}

// Start gives the session its initial settings. From then on, the client learns of changes.
func (vs *Variables) Start() error {
	s := vs.state
	if err := vs.initialSettings(); err != nil {
		return err
	}
	s.Vars.AssignInternal("is_superuser", settings.OnOff(s.IsSuperuser()))
	vs.reportStandby()
	s.Vars.OnReport = s.Client.ParameterStatus
	s.Client.SetConversion(&s.Vars.Conversion)
	s.UseRole()
	return nil
}

// Set executes SET.
func (vs *Variables) Set(st *ast.Set) error {
	if st.Local && !vs.state.Txn.InBlock() {
		vs.state.Warning(sqlstate.NoActiveSQLTransaction, "SET LOCAL can only be used in transaction blocks")
	}
	if err := vs.mayAssign(st.Name); err != nil {
		return err
	}
	if st.Default {
		return vs.reset(st.Name, st.Local)
	}
	value, err := settingText(st)
	if err != nil {
		return err
	}
	if err := vs.assign(st.Name, value, st.Local); err != nil {
		return err
	}
	if s := vs.state; strings.EqualFold(st.Name, "spanlite."+settings.StalenessOption) && s.permittedStaleness() < s.Vars.Staleness.Wanted {
		s.Warning(sqlstate.InsufficientPrivilege, "data will be at most %d ms old, which is the value of %s",
			s.Vars.Staleness.Limit.Milliseconds(), settings.StalenessLimit)
	}
	return nil
}

// assign gives a variable a value. The caller must have called mayAssign.
func (vs *Variables) assign(name, value string, local bool) error {
	if IsTransactionVariable(name) {
		return vs.assignTransactionVariable(name, value)
	}
	switch strings.ToLower(name) {
	case "session_authorization":
		return vs.assignSessionUser(value, local)
	case "role":
		return vs.assignRole(value, local)
	case "seed": // as in PostgreSQL, a rollback does not undo it
		if _, err := settings.Check(name, value); err != nil {
			return err
		}
		seed, _ := strconv.ParseFloat(strings.TrimSpace(value), 64)
		*vs.state.Eval.Seed = builtins.Seeded(seed)
		return nil
	case "default_text_search_config": // the name is checked and qualified
		id, err := vs.state.Vars.Conversion.Names.LookupReg(types.Regconfig, value)
		if err != nil {
			return sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for parameter %q: %q", "default_text_search_config", value)
		}
		value = vs.state.Catalog().FullName(vs.state.Catalog().TextSearch(catalog.ID(id)).Head())
	}
	return vs.state.Vars.Assign(name, value, local)
}

// reset gives a variable its initial value. The caller must have called mayAssign.
func (vs *Variables) reset(name string, local bool) error {
	if IsTransactionVariable(name) || strings.EqualFold(name, "seed") {
		return sqlstate.New(sqlstate.FeatureNotSupported, "parameter %q cannot be reset", strings.ToLower(name))
	}
	vars := vs.state.Vars
	switch strings.ToLower(name) {
	case "session_authorization":
		return vs.assumeSessionUser(vs.state.loginRole(), local)
	case "role":
		v, _ := settings.Lookup("role")
		_, initial := vars.Source(v)
		return vs.assumeRole(settings.ParseRole(initial), local)
	}
	return vars.Reset(name, local)
}

// settingText converts the values of a SET statement to the text of the setting. In a list of names, it quotes elements where
// necessary.
func settingText(st *ast.Set) (string, error) {
	if len(st.Values) > 1 && !settings.TakesList(st.Name) {
		return "", sqlstate.New(sqlstate.InvalidParameterValue, "SET %s takes only one argument", st.Name)
	}
	list := strings.EqualFold(st.Name, "search_path")
	var b strings.Builder
	for i, v := range st.Values {
		if i > 0 {
			b.WriteString(", ")
		}
		text, err := LiteralText(v)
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

// LiteralText returns the text of a constant in SET or in an option.
func LiteralText(e ast.Expr) (string, error) {
	switch v := e.(type) {
	case *ast.String:
		return v.Value, nil
	case *ast.Number:
		return v.Text, nil
	case *ast.Bool:
		return settings.OnOff(v.Value), nil
	case *ast.Unary:
		text, err := LiteralText(v.X)
		return v.Op.Name + text, err
	case *ast.Cast:
		// For example, SET TIME ZONE INTERVAL '+02:00' HOUR TO MINUTE.
		return intervalZone(v)
	}
	return "", sqlstate.New(sqlstate.SyntaxError, "unexpected value in SET").At(e.Position().Offset())
}

// intervalZone converts an interval to the text of a time zone.
func intervalZone(c *ast.Cast) (string, error) {
	text, err := LiteralText(c.X)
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

// Reset executes RESET.
func (vs *Variables) Reset(st *ast.Reset) error {
	if st.Name == "" {
		vs.state.Vars.ResetAll()
		return nil
	}
	return vs.Set(&ast.Set{Name: st.Name, Default: true})
}

// Get returns the value of a variable as SHOW prints it.
func (vs *Variables) Get(name string) (string, error) {
	s := vs.state
	isolation, readOnly, deferrable := s.Txn.IsolationName, s.Txn.ReadOnly, s.Txn.Deferrable
	if !s.Txn.hasModes() {
		isolation, readOnly, deferrable = s.Vars.DefaultIsolationName, s.defaultReadOnly(), s.Vars.DefaultDeferrable
	}
	switch strings.ToLower(name) {
	case "transaction_isolation", "transaction isolation level":
		return isolation, nil
	case "transaction_read_only":
		return settings.OnOff(readOnly), nil
	case "transaction_deferrable":
		return settings.OnOff(deferrable), nil
	case "seed":
		return "unavailable", nil
	}
	if v, ok := settings.Lookup(name); ok {
		if v.Private && !vs.ReadsAllSettings() {
			return "", sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to examine \"%s\"", v.Name).
				WithDetail("Only roles with privileges of the \"pg_read_all_settings\" role may examine this parameter.")
		}
		if v.Cluster {
			_, shown := v.Stored(vs.ClusterSetting(v))
			return shown, nil
		}
	}
	return vs.state.Vars.Get(name)
}

// Setting implements expr.Session.
func (vs *Variables) Setting(name string) (string, bool) {
	if _, known := settings.Lookup(name); !known && strings.Contains(name, ".") {
		return vs.state.Vars.Custom(name)
	}
	value, err := vs.Get(name)
	return value, err == nil
}

// SetSetting implements expr.Session for set_config.
func (vs *Variables) SetSetting(name, value string, local bool) (string, error) {
	if err := vs.state.RequireGateway(); err != nil {
		return "", err
	}
	return vs.setForCall(name, value, local)
}

// setForCall is SetSetting for the SET clause of a function. The value ends with the call, so a remote executor may set it too.
func (vs *Variables) setForCall(name, value string, local bool) (string, error) {
	if err := vs.mayAssign(name); err != nil {
		return "", err
	}
	if err := vs.assign(name, value, local); err != nil {
		return "", err
	}
	return vs.Get(name)
}

// ResetSetting implements expr.Session for set_config with NULL.
func (vs *Variables) ResetSetting(name string, local bool) (string, error) {
	if err := cmp.Or(vs.state.RequireGateway(), vs.mayAssign(name)); err != nil { // a remote executor lacks the values of the log-in
		return "", err
	}
	if err := vs.reset(name, local); err != nil {
		return "", err
	}
	return vs.Get(name)
}

// IsTransactionVariable reports whether a variable is a mode of the open transaction.
func IsTransactionVariable(name string) bool {
	return strings.EqualFold(name, "transaction_isolation") || strings.EqualFold(name, "transaction_read_only") ||
		strings.EqualFold(name, "transaction_deferrable")
}

// assignTransactionVariable sets transaction_isolation or a similar variable, which changes the open transaction.
func (vs *Variables) assignTransactionVariable(name, value string) error {
	var m ast.TransactionModes
	name = strings.ToLower(name)
	switch name {
	case "transaction_isolation":
		var ok bool
		if m.Isolation, ok = parseIsolation(value); !ok {
			return sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for parameter \"%s\": \"%s\"", name, value).
				WithHint("Available values: serializable, repeatable read, read committed, read uncommitted.")
		}
	default:
		b, ok := settings.ParseBool(value)
		if !ok {
			return sqlstate.New(sqlstate.InvalidParameterValue, "parameter \"%s\" requires a Boolean value", name)
		}
		if name == "transaction_read_only" {
			m.ReadOnly = &b
		} else {
			m.Deferrable = &b
		}
	}
	if !vs.state.Txn.hasModes() {
		return nil // the change would end with this SET
	}
	return vs.state.SetModes(&m)
}

// Show executes SHOW name and SHOW ALL.
func (vs *Variables) Show(st *ast.Show) (columns []Column, rows []types.Row, err error) {
	columns, err = vs.ShowColumns(st)
	if err != nil {
		return nil, nil, err
	}
	if !showsAll(st) {
		value, err := vs.Get(st.Name)
		if err != nil {
			return nil, nil, err
		}
		return columns, []types.Row{{types.NewString(value)}}, nil
	}
	for _, v := range settings.All() {
		if !vs.state.Vars.Lists(&v) {
			continue
		}
		value, err := vs.Get(v.Name)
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

// ShowColumns returns the result columns of SHOW.
func (vs *Variables) ShowColumns(st *ast.Show) ([]Column, error) {
	if showsAll(st) {
		return []Column{{Name: "name", Type: types.Text}, {Name: "setting", Type: types.Text}, {Name: "description", Type: types.Text}}, nil
	}
	name := st.Name
	if v, ok := settings.Lookup(name); ok {
		name = v.Name
	} else if _, err := vs.Get(name); err != nil {
		return nil, err
	}
	return []Column{{Name: name, Type: types.Text}}, nil
}

// DiscardAll restores the initial settings and roles.
func (vs *Variables) DiscardAll() error {
	vs.state.Vars.ResetAll()
	return vs.assumeSessionUser(vs.state.loginRole(), false) // also resets SET ROLE
}
