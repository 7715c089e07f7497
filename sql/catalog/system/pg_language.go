package system

var languages staticRows

// pgLanguage returns the built-in languages with the privileges that GRANT and REVOKE have changed.
func pgLanguage(r *reader) {
	for _, row := range languages.load(r.rel) {
		copy(r.row, row)
		l, _, err := r.cat.Language(row[r.rel.ord["lanname"]].Str())
		if r.fail(err) {
			return
		}
		r.set("lanacl", aclOf(r, &l.Header))
		r.emit()
	}
}
