// Package settings contains the run-time parameters of a session. It has three parts: the table of PostgreSQL's variables
// (table.go), their values in one session, and their behaviour in transactions.
//
// A rollback undoes the effect of SET, also if it is a rollback to an earlier savepoint. The effect of SET LOCAL always ends with
// the transaction. An undo list implements this, similar to PostgreSQL's guc.c.
//
// A Set belongs to one session. Only one goroutine may use it at a time.
package settings

import (
	"cmp"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/kv/longbytes"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// Set contains the values of one session.
type Set struct {
	Values
	texts texts
	// session contains the initial values of the session. RESET restores them.
	session map[string]initial
	// assigned contains the variables of the table that SET has changed. Reload leaves them alone.
	assigned map[string]bool
	undo     []undoRecord
	// marked is the length of undo at the last savepoint.
	marked int
	// grow accounts for the memory of all names and values, including the undo list. A negative number releases memory. It
	// returns an error if no memory is left.
	grow func(bytes int64) error
	// OnReport is called when a variable that is reported to the client changes.
	OnReport func(name, value string)
}

// Changes counts the assignments, and those that were undone.
func (s *Set) Changes() uint64 { return s.texts.changes }

// initial is an initial value and its source (pg_settings.source).
type initial struct{ value, source string }

// undoRecord contains the previous value of a variable.
type undoRecord struct {
	name  string
	value string
	set   bool // whether the variable stays in byName
	local bool
}

// New returns the settings of a session with default values. They count their memory with grow.
func New(grow func(bytes int64) error) *Set {
	s := &Set{grow: grow, texts: texts{byName: map[string]string{}}, session: map[string]initial{}, assigned: map[string]bool{}}
	s.Values.Conversion = *types.DefaultSettings()
	for i := range table {
		if v := &table[i]; v.apply != nil {
			v.apply(&s.Values, v.Boot)
		}
	}
	return s
}

// Lookup returns the variable with a name. Case does not matter.
func Lookup(name string) (*Variable, bool) {
	i, ok := positions[canonicalName(name)]
	if !ok {
		return nil, false
	}
	return &table[i], true
}

// All returns the table of variables.
func All() []Variable { return table }

func canonicalName(name string) string {
	name = strings.ToLower(name)
	switch name {
	case "time zone":
		return "timezone"
	case "force_parallel_mode": // the name before PostgreSQL 16, which stored roles and functions can have
		return "debug_parallel_query"
	}
	return name
}

// CheckName returns an error if no variable can have a name.
func CheckName(name string) error {
	if _, ok := Lookup(name); ok {
		return nil
	}
	return checkCustom(name)
}

// reservedPrefixes belong to built-in libraries, and Register adds those of the extensions. An unknown variable with such a prefix
// would be an option without effect.
var reservedPrefixes = []string{autoExplain, statStatements}

// checkCustom returns an error if a name is not valid for a custom variable. Custom variables need no declaration. Their names
// have a prefix, as in "myapp.user".
func checkCustom(name string) error {
	if !strings.Contains(name, ".") {
		return unknown(name)
	}
	for part := range strings.SplitSeq(name, ".") {
		for i, c := range []byte(part) {
			letter := c == '_' || c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= 0x80
			if !letter && (i == 0 || c != '$' && (c < '0' || c > '9')) {
				return invalidName(name)
			}
		}
		if part == "" {
			return invalidName(name)
		}
	}
	if prefix, _, _ := strings.Cut(strings.ToLower(name), "."); slices.Contains(reservedPrefixes, prefix) {
		return sqlstate.New(sqlstate.InvalidName, "invalid configuration parameter name \"%s\"", name).
			WithDetail("\"%s\" is a reserved prefix.", prefix)
	}
	return nil
}

func invalidName(name string) error {
	return sqlstate.New(sqlstate.InvalidName, "invalid configuration parameter name \"%s\"", name).
		WithDetail("Custom parameter names must be two or more simple identifiers separated by dots.")
}

func unknown(name string) *sqlstate.Error {
	return sqlstate.New(sqlstate.UndefinedObject, "unrecognized configuration parameter \"%s\"", name)
}

// Get returns the value of a variable as SHOW prints it.
func (s *Set) Get(name string) (string, error) {
	key := canonicalName(name)
	v, ok := Lookup(key)
	if !ok {
		if value, ok := s.texts.byName[key]; ok {
			return value, nil
		}
		return "", unknown(name)
	}
	return v.show(s.raw(key, v)), nil
}

// Custom returns the value of a variable that Lookup does not know. Unlike Get, it is cheap if the variable has not been set.
func (s *Set) Custom(name string) (value string, ok bool) {
	value, ok = s.texts.byName[canonicalName(name)]
	return value, ok
}

// Raw returns the value of a variable in its base unit, as in pg_settings.
func (s *Set) Raw(v *Variable) string { return s.raw(strings.ToLower(v.Name), v) }

func (s *Set) raw(key string, v *Variable) string {
	if value, ok := s.texts.byName[key]; ok {
		return value
	}
	return v.Boot
}

// Assign executes SET name = value, or SET LOCAL if local is set. RollbackTo and EndTxn can undo it.
func (s *Set) Assign(name, value string, local bool) error { return s.assign(name, value, local, true) }

// assign implements Assign. If undoable is false, it sets an initial value, which remains after a rollback.
func (s *Set) assign(name, value string, local, undoable bool) error {
	key := canonicalName(name)
	v, ok := Lookup(key)
	if !ok {
		if err := checkCustom(name); err != nil {
			return err
		}
		if err := s.reserve(key, value); err != nil {
			return err
		}
		s.store(key, nil, longbytes.CloneString(value), local, undoable)
		return nil
	}
	if err := v.Writable(); err != nil && (undoable || !v.System) {
		return err
	}
	canonical, err := v.canonical(value)
	if err != nil {
		return err
	}
	if v.complete != nil {
		canonical = v.complete(canonical, s.Raw(v))
	}
	if err := s.reserve(key, canonical); err != nil {
		return err
	}
	s.store(key, v, longbytes.CloneString(canonical), local, undoable)
	if undoable && !local {
		s.assigned[key] = true
	}
	return nil
}

// recordBytes is the estimated memory of a value in addition to its text.
const recordBytes = 100

// reserve returns an error if there is no memory for another value.
func (s *Set) reserve(key, value string) error {
	n := recordBytes + int64(len(key)+len(value))
	if err := s.grow(n); err != nil {
		return err
	}
	return s.grow(-n) // release the memory again, because put will account for it
}

// hold accounts for a change of the memory in use.
func (s *Set) hold(bytes int64) {
	_ = s.grow(bytes) // reserve has checked that the memory is available
}

func (u *undoRecord) size() int64 { return recordBytes + int64(len(u.name)+len(u.value)) }

// AssignStartup sets an initial value, which RESET will restore. source is "client" for settings in the startup packet, and
// "user", "database" and so on for settings in the catalog. Unknown names are an error, as in PostgreSQL.
func (s *Set) AssignStartup(name, value, source string) error {
	if err := s.assign(name, value, false, false); err != nil {
		return err
	}
	key := canonicalName(name)
	s.session[key] = initial{s.texts.byName[key], source}
	return nil
}

// Source returns the source of a variable's value, as in pg_settings, and the value that RESET would restore.
func (s *Set) Source(v *Variable) (source, reset string) {
	key := strings.ToLower(v.Name)
	source, reset = "default", v.Boot
	if first, ok := s.session[key]; ok {
		source, reset = first.source, first.value
	}
	if s.raw(key, v) != reset {
		source = "session"
	}
	return source, reset
}

// Check returns the canonical name of a variable, or an error if the variable cannot have the value. It is used for settings of
// future sessions.
func Check(name, value string) (string, error) {
	v, ok := Lookup(name)
	if !ok {
		return name, checkCustom(name)
	}
	if v.Context == Internal || v.Context == Postmaster && !v.System {
		return "", v.Writable()
	}
	_, err := v.canonical(value)
	return v.Name, err
}

// AssignInternal sets a variable that clients cannot change, such as is_superuser.
func (s *Set) AssignInternal(name, value string) {
	key := canonicalName(name)
	v, _ := Lookup(key)
	s.store(key, v, value, false, false)
}

// Reset executes RESET name, or SET name TO DEFAULT.
func (s *Set) Reset(name string, local bool) error {
	key := canonicalName(name)
	v, ok := Lookup(key)
	if !ok {
		if err := checkCustom(name); err != nil {
			return err
		}
		s.store(key, nil, s.session[key].value, local, true)
		return nil
	}
	if err := v.Writable(); err != nil {
		return err
	}
	_, value := s.Source(v)
	s.store(key, v, value, local, true)
	if !local {
		delete(s.assigned, key)
	}
	return nil
}

// ResetAll executes RESET ALL.
func (s *Set) ResetAll() {
	for i := range table {
		v := &table[i]
		if _, changed := s.texts.byName[strings.ToLower(v.Name)]; changed && (v.Context == User || v.Context == Superuser) && !v.NoReset {
			_ = s.Reset(v.Name, false)
		}
	}
	for key := range s.texts.byName {
		if _, known := Lookup(key); !known {
			_ = s.Reset(key, false)
		}
	}
}

func (s *Set) store(key string, v *Variable, value string, local, undoable bool) {
	s.texts.changes++
	old, had := s.texts.byName[key]
	if v == nil && !had && undoable {
		s.texts.created = append(s.texts.created, key)
	}
	if undoable && !s.isRecorded(s.undo, key, local) {
		// As in PostgreSQL, a custom variable exists until the session ends. Undoing its first value leaves it empty.
		u := undoRecord{name: key, value: old, set: had || v == nil, local: local}
		s.undo = append(s.undo, u)
		s.hold(u.size())
	}
	s.put(key, value)
	if v == nil {
		return
	}
	if !had {
		old = v.Boot
	}
	s.changed(v, old, value)
}

// recordsSearched limits the search of isRecorded, so that the assignment of many variables does not take quadratic time.
const recordsSearched = 16

// isRecorded reports whether a further assignment needs no undo record, because the last one of the variable is of the same kind, and no
// mark follows it.
func (s *Set) isRecorded(undo []undoRecord, key string, local bool) bool {
	for i := len(undo) - 1; i >= max(s.marked, len(undo)-recordsSearched); i-- {
		if undo[i].name == key {
			return undo[i].local == local
		}
	}
	return false
}

// put sets the value of a variable.
func (s *Set) put(key, value string) {
	old, had := s.texts.byName[key]
	change := int64(len(value) - len(old))
	if !had {
		change += recordBytes + int64(len(key))
	}
	s.texts.byName[key], s.texts.encoded = value, nil
	s.hold(change)
}

// cut removes the undo records that were added since mark.
func (s *Set) cut(mark int) {
	for i := range s.undo[mark:] {
		s.hold(-s.undo[mark+i].size())
	}
	clear(s.undo[mark:])
	s.undo = s.undo[:mark]
	s.marked = min(s.marked, mark)
}

func (s *Set) changed(v *Variable, old, value string) {
	if v.apply != nil {
		v.apply(&s.Values, value)
	}
	if v.Report && old != value && s.OnReport != nil {
		s.OnReport(v.Name, v.show(value))
	}
}

// Mark returns the current position in the undo list, for RollbackTo.
func (s *Set) Mark() int {
	s.marked = len(s.undo)
	return s.marked
}

// Checkpoint is a mark that its owner gives up again, unlike that of Mark.
type Checkpoint struct {
	// Mark is the argument for RollbackTo. outer is the mark before it.
	Mark, outer int
}

// Checkpoint is like Mark, for work that may be repeated. The caller must call Release when the work ends.
func (s *Set) Checkpoint() Checkpoint {
	outer := s.marked
	return Checkpoint{s.Mark(), outer}
}

// Release gives up a checkpoint and all later marks. Without it, a loop that assigns one variable would need an undo record for each round.
func (s *Set) Release(c Checkpoint) {
	s.marked = min(s.marked, c.outer)
	if c.Mark >= len(s.undo) {
		return
	}
	kept := s.undo[:c.Mark]
	for _, u := range s.undo[c.Mark:] {
		if s.isRecorded(kept, u.name, u.local) {
			s.hold(-u.size())
		} else {
			kept = append(kept, u)
		}
	}
	clear(s.undo[len(kept):])
	s.undo = kept
}

// Created counts the custom variables that assignments have created.
func (s *Set) Created() int { return len(s.texts.created) }

// ForgetCreated removes the custom variables that were created after a call of Created. Their assignments must have been undone. A rollback
// leaves such a variable empty, but work that is repeated must not find a trace of its first attempt.
func (s *Set) ForgetCreated(count int) {
	for _, name := range s.texts.created[count:] {
		s.restore(undoRecord{name: name})
	}
	s.texts.created = s.texts.created[:count]
}

// RollbackTo undoes the changes made since mark.
func (s *Set) RollbackTo(mark int) {
	for i := len(s.undo) - 1; i >= mark; i-- {
		s.restore(s.undo[i])
	}
	s.cut(mark)
}

// EndScope undoes the changes between the marks from and to, such as those of a function's SET clauses. It keeps the values of
// variables that were changed by a later SET without LOCAL.
func (s *Set) EndScope(from, to int) {
	changedSince := func(name string) bool {
		return slices.ContainsFunc(s.undo[to:], func(u undoRecord) bool { return u.name == name && !u.local })
	}
	var gone []string
	for i := to - 1; i >= from; i-- {
		if u := &s.undo[i]; changedSince(u.name) {
			u.local = false
		} else {
			s.restore(*u)
			gone = append(gone, u.name)
		}
	}
	rest := slices.DeleteFunc(s.undo[from:], func(u undoRecord) bool {
		undone := slices.Contains(gone, u.name)
		if undone {
			s.hold(-u.size())
		}
		return undone
	})
	s.undo = s.undo[:from+len(rest)]
	s.marked = min(s.marked, len(s.undo))
}

// EndTxn ends a transaction. A rollback undoes all its changes, and a commit undoes only those of SET LOCAL.
func (s *Set) EndTxn(committed bool) {
	if len(s.undo) == 0 {
		return
	}
	if !committed {
		s.RollbackTo(0)
		return
	}
	// Restore the last value that SET has assigned, or the value before the transaction. Ignore SET LOCAL.
	last := map[string]undoRecord{}
	lastLocal := map[string]bool{}
	for i, u := range s.undo {
		if !u.local {
			lastLocal[u.name] = false
			continue
		}
		if !lastLocal[u.name] {
			last[u.name] = s.undo[i]
			lastLocal[u.name] = true
		}
	}
	for name, isLocal := range lastLocal {
		if isLocal {
			s.restore(last[name])
		}
	}
	s.cut(0)
}

func (s *Set) restore(u undoRecord) {
	s.texts.changes++
	now := s.texts.byName[u.name]
	v, ok := Lookup(u.name)
	value := u.value
	if u.set {
		s.put(u.name, value)
	} else {
		if old, had := s.texts.byName[u.name]; had {
			s.hold(-recordBytes - int64(len(u.name)+len(old)))
		}
		delete(s.texts.byName, u.name)
		s.texts.encoded = nil
		if ok {
			value = v.Boot
		}
	}
	if ok {
		s.changed(v, now, value)
	}
}

// Reported calls f for each variable that is reported to the client, with its value.
func (s *Set) Reported(f func(name, value string)) {
	for i := range table {
		if v := &table[i]; v.Report {
			f(v.Name, v.show(s.Raw(v)))
		}
	}
}

// Writable returns an error if SET cannot change the variable.
func (v *Variable) Writable() error {
	switch v.Context {
	case Internal:
		return sqlstate.New(sqlstate.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed", v.Name)
	case Postmaster:
		return sqlstate.New(sqlstate.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed without restarting the server", v.Name)
	case Sighup:
		return sqlstate.New(sqlstate.CantChangeRuntimeParam, "parameter \"%s\" cannot be changed now", v.Name)
	case Backend, SuperuserBackend:
		return sqlstate.New(sqlstate.CantChangeRuntimeParam, "parameter \"%s\" cannot be set after connection start", v.Name)
	}
	return nil
}

// canonical validates a value and returns its canonical form.
func (v *Variable) canonical(value string) (string, error) {
	var err error
	switch v.Kind {
	case Bool:
		b, ok := ParseBool(value)
		if !ok {
			return "", sqlstate.New(sqlstate.InvalidParameterValue, "parameter \"%s\" requires a Boolean value", v.Name)
		}
		value = OnOff(b)
	case Integer, Real:
		f, err := v.number(value)
		if err != nil {
			return "", err
		}
		value = v.format(f)
	case Enum:
		i := slices.IndexFunc(v.Values, func(s string) bool { return strings.EqualFold(s, value) })
		if b, ok := ParseBool(value); i < 0 && ok && len(value) != 2 {
			i = slices.Index(v.Values, OnOff(b)) // other words for on and off
		}
		if i < 0 {
			return "", v.invalid(value).WithHint("Available values: %s.", strings.Join(v.Values, ", "))
		}
		value = v.Values[i]
	}
	if v.parse != nil {
		if value, err = v.parse(value); err != nil {
			if e, ok := err.(*valueError); ok {
				bad := v.invalid(e.value)
				bad.Detail, bad.Hint = e.detail, e.hint
				return "", bad
			}
			return "", err
		}
	}
	if v.fixed && value != v.Boot {
		return "", sqlstate.Unsupported("%s = %s", v.Name, value)
	}
	return value, nil
}

func (v *Variable) invalid(value string) *sqlstate.Error {
	return sqlstate.New(sqlstate.InvalidParameterValue, "invalid value for parameter \"%s\": \"%s\"", v.Name, value)
}

// Units and their sizes in bytes and milliseconds.
var (
	memoryUnits = []unit{{"B", 1}, {"kB", 1 << 10}, {"MB", 1 << 20}, {"GB", 1 << 30}, {"TB", 1 << 40}}
	timeUnits   = []unit{{"us", 0.001}, {"ms", 1}, {"s", 1000}, {"min", 60000}, {"h", 3600000}, {"d", 86400000}}
)

type unit struct {
	name string
	size float64
}

// units returns the units in which a value can be written, and the size of the variable's own unit.
func (v *Variable) units() (all []unit, own float64) {
	if v.Unit == "8kB" {
		return memoryUnits, 8 << 10
	}
	for _, all := range [][]unit{memoryUnits, timeUnits} {
		for _, u := range all {
			if u.name == v.Unit {
				return all, u.size
			}
		}
	}
	return nil, 0
}

// number parses the value of a number and converts it to the variable's unit.
func (v *Variable) number(value string) (float64, error) {
	text := strings.TrimSpace(value)
	end := len(text)
	for end > 0 && (text[end-1] >= 'a' && text[end-1] <= 'z' || text[end-1] >= 'A' && text[end-1] <= 'Z') {
		end--
	}
	number, suffix := strings.TrimSpace(text[:end]), text[end:]
	f, err := strconv.ParseFloat(number, 64)
	if err != nil {
		n, err := strconv.ParseInt(text, 0, 64)
		if err != nil {
			return 0, v.invalid(value)
		}
		f, suffix = float64(n), ""
	}
	if suffix != "" {
		all, own := v.units()
		i := slices.IndexFunc(all, func(u unit) bool { return u.name == suffix })
		if i < 0 {
			e := v.invalid(value)
			switch {
			case own == 0:
			case all[0].name == "us":
				e.Hint = `Valid units for this parameter are "us", "ms", "s", "min", "h", and "d".`
			default:
				e.Hint = `Valid units for this parameter are "B", "kB", "MB", "GB", and "TB".`
			}
			return 0, e
		}
		f *= all[i].size / own
	}
	if v.Kind == Integer {
		f = math.RoundToEven(f)
	}
	if !(f >= v.Min && f <= v.Max) {
		u := ""
		if v.Unit != "" {
			u = " " + v.Unit
		}
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, "%s%s is outside the valid range for parameter \"%s\" (%s%[2]s .. %[5]s%[2]s)", v.format(f), u, v.Name, v.format(v.Min), v.format(v.Max))
	}
	return f, nil
}

// format returns the text of a number.
func (v *Variable) format(f float64) string {
	if v.Kind == Integer {
		return strconv.FormatFloat(f, 'f', 0, 64)
	}
	return strconv.FormatFloat(f, 'g', 6, 64)
}

// Limits returns the minimum and the maximum of a number as text. They are empty for other variables.
func (v *Variable) Limits() (least, most string) {
	if v.Kind != Integer && v.Kind != Real {
		return "", ""
	}
	return v.format(v.Min), v.format(v.Max)
}

// show converts a canonical value to the form that SHOW prints. Numbers have the largest unit in which they are integers.
func (v *Variable) show(value string) string {
	if v.holdsRole {
		return ParseRole(value).Name
	}
	all, own := v.units()
	if own == 0 {
		return value
	}
	f, err := strconv.ParseFloat(value, 64)
	if err != nil || f <= 0 {
		return value
	}
	for i := len(all) - 1; i >= 0; i-- {
		if n := f * own / all[i].size; n == math.Trunc(n) || i == 0 {
			return v.format(n) + all[i].name
		}
	}
	return value
}

func atoi(s string) int64 {
	n, _ := strconv.ParseInt(s, 10, 64)
	return n
}

func millis(s string) time.Duration { return time.Duration(atoi(s)) * time.Millisecond }

// Stored returns the canonical form of a value from the catalog, and the text for SHOW. An empty value stands for the default.
func (v *Variable) Stored(value string) (raw, shown string) {
	raw, err := v.canonical(value)
	if value == "" || err != nil {
		raw = cmp.Or(value, v.Boot)
	}
	return raw, v.show(raw)
}

// Age converts a value of the setting MaxSlotAge or MaxSnapshotAge from the catalog.
func Age(name, value string) time.Duration {
	v, _ := Lookup(name)
	raw, _ := v.Stored(value)
	return time.Duration(atoi(raw)) * time.Second
}

// PreparedLimit converts a value of the setting MaxPrepared from the catalog.
func PreparedLimit(value string) int {
	v, _ := Lookup(MaxPrepared)
	raw, _ := v.Stored(value)
	return int(atoi(raw))
}

// StalenessOption is the name of the table option that corresponds to the setting spanlite.max_staleness.
const StalenessOption = "max_staleness"

// ParseTimeOption parses the value of a table option that is a time of at least least. It has the syntax of a setting in milliseconds,
// such as '90s' or '7d'.
func ParseTimeOption(name, value string, least time.Duration) (time.Duration, error) {
	v := Variable{Name: name, Kind: Integer, Unit: "ms", Min: float64(least.Milliseconds()), Max: 1<<31 - 1}
	ms, err := v.number(value)
	if e, ok := err.(*sqlstate.Error); ok && e.Hint == "" {
		err = e.WithHint("Write one number with the unit ms, s, min, h or d. The longest time is 24d.")
	}
	return time.Duration(ms) * time.Millisecond, err
}

// OnOff returns the text of a boolean setting.
func OnOff(b bool) string {
	if b {
		return "on"
	}
	return "off"
}

// ParseBool parses a boolean as PostgreSQL does. It accepts true, false, yes, no, on, off, 1, 0 and unique prefixes of the words.
func ParseBool(s string) (value, ok bool) {
	s = strings.ToLower(strings.TrimSpace(s))
	switch {
	case s == "":
	case strings.HasPrefix("true", s), strings.HasPrefix("yes", s), s == "on", s == "1":
		return true, true
	case strings.HasPrefix("false", s), strings.HasPrefix("no", s), s == "of", s == "off", s == "0":
		return false, true
	}
	return false, false
}

// ParseIsolation returns the isolation level with a name.
func ParseIsolation(s string) (kv.Isolation, bool) {
	switch strings.ToLower(s) {
	case "serializable":
		return kv.Serializable, true
	case "repeatable read":
		return kv.RepeatableRead, true
	case "read committed", "read uncommitted":
		return kv.ReadCommitted, true
	}
	return kv.Serializable, false
}
