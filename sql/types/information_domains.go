package types

// InformationDomains are the domains of information_schema. Their OIDs are stored and must never change.
var InformationDomains = []*T{
	informationDomain(13221, "cardinal_number", &Domain{Base: Int4, Checks: []DomainCheck{{
		Name: "cardinal_number_domain_check", Holds: func(d Datum) bool { return d.Int() >= 0 },
	}}}),
	informationDomain(13224, "character_data", &Domain{Base: Varchar}),
	informationDomain(13226, "sql_identifier", &Domain{Base: Name}),
	informationDomain(13232, "time_stamp", &Domain{Base: TimestampTZ.WithTypmod(2), Default: "CURRENT_TIMESTAMP(2)"}),
	informationDomain(13234, "yes_or_no", &Domain{Base: VarcharN(3), Checks: []DomainCheck{{
		Name: "yes_or_no_check", Holds: func(d Datum) bool { return d.Str() == "YES" || d.Str() == "NO" },
	}}}),
}

func informationDomain(oid OID, name string, d *Domain) *T {
	if d.Base.Category == CatString {
		d.Collation = CollationC
	}
	return NewDomain(oid, oid-1, "information_schema", name, d)
}

// InformationDomain returns the domain of information_schema with the name, or nil.
func InformationDomain(name string) *T {
	for _, t := range InformationDomains {
		if t.Name == name {
			return t
		}
	}
	return nil
}
