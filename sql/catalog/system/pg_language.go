package system

import "slices"

var languages staticRows

// pgLanguage returns the built-in languages with the privileges that GRANT and REVOKE have changed.
func pgLanguage(r *reader) {
	for _, row := range languages.load(r.rel) {
		row = slices.Clone(row)
		l, _, err := r.cat.Language(row[r.rel.ord["lanname"]].Str())
		if r.fail(err) {
			return
		}
		row[r.rel.ord["lanacl"]] = aclOf(r, &l.Header)
		r.emit(row...)
	}
}
