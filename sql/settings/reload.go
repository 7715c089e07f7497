package settings

// SystemSource is the source of the values that ALTER SYSTEM has set (pg_settings.source).
const SystemSource = "configuration file"

// Reload replaces the initial values from SystemSource by those in system, which maps names to values. A variable keeps a value
// that a role, a database, the client or SET has given it. Invalid values are ignored. No transaction may be open.
func (s *Set) Reload(system map[string]string) {
	next := map[string]string{}
	for name, value := range system {
		if v, known := Lookup(name); known {
			var err error
			if value, err = v.canonical(value); err != nil || v.NoReset || v.Writable() != nil && !v.System {
				continue
			}
			if v.complete != nil {
				value = v.complete(value, v.Boot)
			}
		}
		next[canonicalName(name)] = value
	}
	for key, first := range s.session {
		if _, stays := next[key]; first.source == SystemSource && !stays {
			s.follow(key, defaultOf(key))
			delete(s.session, key)
		}
	}
	for key, value := range next {
		if first, ok := s.session[key]; !ok || first.source == SystemSource {
			s.follow(key, value)
			s.session[key] = initial{value, SystemSource}
		}
	}
	s.Preload()
}

// follow gives a variable its next initial value, unless the session has changed the variable.
func (s *Set) follow(key, value string) {
	was := defaultOf(key)
	if first, ok := s.session[key]; ok {
		was = first.value
	}
	if current, ok := s.texts.byName[key]; s.assigned[key] || ok && current != was {
		return
	}
	v, _ := Lookup(key)
	s.store(key, v, value, false, false)
}

// defaultOf returns the default value of a variable. It is empty for a custom variable.
func defaultOf(key string) string {
	if v, known := Lookup(key); known {
		return v.Boot
	}
	return ""
}
