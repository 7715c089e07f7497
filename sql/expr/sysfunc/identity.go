package sysfunc

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/quote"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// objectClass says how PostgreSQL names the objects in a system catalog.
type objectClass struct {
	// kind is the name of the kind of objects, such as "operator class". It also is the kind of an object that does not exist.
	kind string
	// name and schema are the columns with the name and the schema of an object. They are empty if the objects have none.
	name, schema string
	// of is the column with the relation that the objects belong to, or with the access method of operator classes and families.
	of string
	// unique means that the name and the schema identify an object.
	unique bool
}

// objectClasses has the classes of objects by the name of their system catalog.
var objectClasses = map[string]objectClass{
	"pg_am":                    {kind: "access method", name: "amname", unique: true},
	"pg_amop":                  {kind: "operator of access method"},
	"pg_amproc":                {kind: "function of access method"},
	"pg_attrdef":               {kind: "default value", of: "adrelid"},
	"pg_auth_members":          {kind: "role membership"},
	"pg_authid":                {kind: "role", name: "rolname", unique: true},
	"pg_cast":                  {kind: "cast"},
	"pg_class":                 {kind: "relation", name: "relname", schema: "relnamespace", unique: true},
	"pg_collation":             {kind: "collation", name: "collname", schema: "collnamespace", unique: true},
	"pg_constraint":            {kind: "constraint", name: "conname", schema: "connamespace", of: "conrelid"},
	"pg_conversion":            {kind: "conversion", name: "conname", schema: "connamespace", unique: true},
	"pg_database":              {kind: "database", name: "datname", unique: true},
	"pg_default_acl":           {kind: "default acl"},
	"pg_event_trigger":         {kind: "event trigger", name: "evtname", unique: true},
	"pg_extension":             {kind: "extension", name: "extname", unique: true},
	"pg_foreign_data_wrapper":  {kind: "foreign-data wrapper", name: "fdwname", unique: true},
	"pg_foreign_server":        {kind: "server", name: "srvname", unique: true},
	"pg_language":              {kind: "language", name: "lanname", unique: true},
	"pg_largeobject":           {kind: "large object"},
	"pg_namespace":             {kind: "schema", name: "nspname", unique: true},
	"pg_opclass":               {kind: "operator class", name: "opcname", schema: "opcnamespace", of: "opcmethod", unique: true},
	"pg_operator":              {kind: "operator", name: "oprname", schema: "oprnamespace"},
	"pg_opfamily":              {kind: "operator family", name: "opfname", schema: "opfnamespace", of: "opfmethod", unique: true},
	"pg_parameter_acl":         {kind: "parameter ACL", name: "parname"},
	"pg_policy":                {kind: "policy", name: "polname", of: "polrelid"},
	"pg_proc":                  {kind: "routine", name: "proname", schema: "pronamespace"},
	"pg_publication":           {kind: "publication", name: "pubname", unique: true},
	"pg_publication_namespace": {kind: "publication namespace"},
	"pg_publication_rel":       {kind: "publication relation"},
	"pg_rewrite":               {kind: "rule", name: "rulename", of: "ev_class"},
	"pg_statistic_ext":         {kind: "statistics object", name: "stxname", schema: "stxnamespace", of: "stxrelid", unique: true},
	"pg_subscription":          {kind: "subscription", name: "subname", unique: true},
	"pg_tablespace":            {kind: "tablespace", name: "spcname", unique: true},
	"pg_transform":             {kind: "transform"},
	"pg_trigger":               {kind: "trigger", name: "tgname", of: "tgrelid"},
	"pg_ts_config":             {kind: "text search configuration", name: "cfgname", schema: "cfgnamespace", unique: true},
	"pg_ts_dict":               {kind: "text search dictionary", name: "dictname", schema: "dictnamespace", unique: true},
	"pg_ts_parser":             {kind: "text search parser", name: "prsname", schema: "prsnamespace", unique: true},
	"pg_ts_template":           {kind: "text search template", name: "tmplname", schema: "tmplnamespace", unique: true},
	"pg_type":                  {kind: "type", name: "typname", schema: "typnamespace", unique: true},
	"pg_user_mapping":          {kind: "user mapping"},
}

// relationKinds has the names of the kinds of relations by pg_class.relkind.
var relationKinds = map[byte]string{
	'r': "table", 'p': "table", 'i': "index", 'I': "index", 'S': "sequence", 't': "toast table", 'v': "view", 'm': "materialized view",
	'c': "composite type", 'f': "foreign table",
}

// defaultACLKinds has the names of pg_default_acl.defaclobjtype.
var defaultACLKinds = map[byte]string{'r': "tables", 'S': "sequences", 'f': "functions", 'T': "types", 'n': "schemas", 'L': "large objects"}

// identity has the names of an object.
type identity struct {
	// kind is the name of the kind of the object, such as "table constraint".
	kind string
	// schema and name are quoted. name is empty if the name and schema do not identify the object.
	schema, name string
	// rawSchema and rawName are not quoted. The schema of a part of a relation is that of the relation.
	rawSchema, rawName string
	// text identifies the object, in the syntax of SQL if there is one. It is empty if the object does not exist.
	text string
	// names and args are the arguments with which pg_get_object_address finds the object.
	names, args []string
	// description has the name of the object for messages, such as "constraint c on table t". Names are qualified unless the
	// search path finds them.
	description string
}

// systemRow is a row of a system catalog. It is nil if there is no such row.
type systemRow struct {
	from   *catalog.Virtual
	values types.Row
}

func (r *systemRow) get(column string) types.Datum {
	return r.values[slices.IndexFunc(r.from.Columns, func(c catalog.Column) bool { return c.Name == column })]
}

func (r *systemRow) id(column string) catalog.ID { return catalog.ID(r.get(column).OID()) }

func (r *systemRow) text(column string) string { return r.get(column).Str() }

var errFound = errors.New("found")

// systemCatalog returns the system catalog with a name.
func (c *call) systemCatalog(name string) *catalog.Virtual {
	v, _ := c.coll.Source().Virtual().Relation(catalog.SchemaPgCatalog, name)
	return v
}

// systemRow returns the first row of a system catalog that meets a condition, or nil. If key is not empty, the column with this name
// has the value.
func (c *call) systemRow(from *catalog.Virtual, key string, value types.Datum, is func(*systemRow) bool) (*systemRow, error) {
	var look catalog.Lookup
	if i := slices.IndexFunc(from.Columns, func(col catalog.Column) bool { return col.Name == key }); i >= 0 && slices.Contains(from.Keys, i) {
		look = catalog.Lookup{Active: true, Column: i, Values: []types.Datum{value}}
	}
	row := systemRow{from: from}
	err := from.Scan(c.ec.Ctx, &catalog.VirtualEnv{Catalog: c.coll, Settings: c.ec.Settings}, look, func(values types.Row) error {
		if err := c.ec.Canceled(); err != nil {
			return err
		}
		row.values = values
		if !is(&row) {
			return nil
		}
		row.values = slices.Clone(values)
		return errFound
	})
	if errors.Is(err, errFound) {
		return &row, nil
	}
	return nil, err
}

// objectRow returns the row of an object, or nil if it does not exist.
func (c *call) objectRow(from *catalog.Virtual, class objectClass, id catalog.ID) (*systemRow, error) {
	key, value := "oid", id
	if d := c.coll.Owner(id); class.of != "" && d != nil && from.Name != "pg_constraint" {
		key, value = class.of, d.Head().ID
	}
	return c.systemRow(from, key, types.NewOID(types.OID(value)), func(r *systemRow) bool { return r.id("oid") == id })
}

// row returns the object with an OID in a system catalog, or nil.
func (c *call) row(catalogName string, id catalog.ID) (*systemRow, error) {
	return c.objectRow(c.systemCatalog(catalogName), objectClasses[catalogName], id)
}

// identify returns the names of an object. sub is the number of a column, or 0. It is ignored unless the object is a relation.
func (c *call) identify(class, id catalog.ID, sub int64) (identity, error) {
	from, _ := c.coll.Source().Virtual().RelationByID(class)
	kinds, known := objectClass{}, false
	if from != nil {
		kinds, known = objectClasses[from.Name]
	}
	if !known {
		return identity{}, sqlstate.New(sqlstate.InternalError, "unsupported object class: %d", class)
	}
	o := identity{kind: kinds.kind}
	if from.Name == "pg_largeobject" {
		l, err := c.coll.LargeObjects().Lookup(c.ec.Ctx, id, kv.LockNone)
		if l != nil {
			o.text = strconv.FormatUint(uint64(id), 10)
			o.names, o.description = []string{o.text}, "large object "+o.text
		}
		return o, err
	}
	r, err := c.objectRow(from, kinds, id)
	if r == nil || err != nil {
		return o, err
	}
	name, shown := "", ""
	if kinds.name != "" {
		name = r.text(kinds.name)
		shown = name
		if kinds.unique {
			o.name = quote.Ident(name)
		}
		o.names, o.text, o.rawName = []string{name}, quote.Ident(name), name
	}
	if kinds.schema != "" {
		schema := c.coll.SchemaName(r.id(kinds.schema))
		o.schema, o.names, o.rawSchema = quote.Ident(schema), []string{schema, name}, schema
		o.text = o.schema + "." + o.text
		shown = o.text
		if c.nameVisible(from.Name, id) {
			shown = quote.Ident(name)
		}
	}
	o.description = o.kind + " " + shown
	switch from.Name {
	case "pg_class":
		err = c.identifyRelation(&o, r, sub)
	case "pg_proc":
		c.identifyRoutine(&o, r)
	case "pg_operator":
		c.identifyOperator(&o, r, name)
	case "pg_type":
		o.text = c.qualifiedType(types.OID(id))
		o.names = []string{o.text}
		o.description = "type " + c.typeNamed(types.OID(id))
	case "pg_cast":
		source, target := r.get("castsource").OID(), r.get("casttarget").OID()
		o.names, o.args = []string{c.qualifiedType(source)}, []string{c.qualifiedType(target)}
		o.text = "(" + o.names[0] + " AS " + o.args[0] + ")"
		o.description = "cast from " + c.typeNamed(source) + " to " + c.typeNamed(target)
	case "pg_constraint":
		if r.id("conrelid") != 0 {
			o.kind = "table constraint"
			err = c.identifyPart(&o, r.id("conrelid"), name)
			break
		}
		domain := r.get("contypid").OID()
		o.kind, o.description = "domain constraint", "constraint "+name
		o.names, o.args = []string{c.qualifiedType(domain)}, []string{name}
		o.text = quote.Ident(name) + " on " + o.names[0]
	case "pg_trigger", "pg_rewrite", "pg_policy":
		err = c.identifyPart(&o, r.id(kinds.of), name)
	case "pg_attrdef":
		var column identity
		column, err = c.identify(c.systemCatalog("pg_class").ID, r.id("adrelid"), r.get("adnum").Int())
		o.rawSchema = column.rawSchema
		o.names, o.text, o.description = column.names, "for "+column.text, "default value for "+column.description
	case "pg_opclass", "pg_opfamily":
		var method *systemRow
		if method, err = c.row("pg_am", r.id(kinds.of)); err != nil || method == nil {
			return o, err
		}
		o.names = append([]string{method.text("amname")}, o.names...)
		o.text += " USING " + quote.Ident(o.names[0])
		o.description += " for access method " + o.names[0]
	case "pg_amop":
		err = c.identifyMember(&o, r, "operator", "amopfamily", "amoplefttype", "amoprighttype", "amopstrategy", types.Regoperator, "amopopr")
	case "pg_amproc":
		err = c.identifyMember(&o, r, "function", "amprocfamily", "amproclefttype", "amprocrighttype", "amprocnum", types.Regprocedure, "amproc")
	case "pg_publication_rel":
		err = c.identifyPublished(&o, "pg_class", r.id("prrelid"), r.id("prpubid"))
	case "pg_publication_namespace":
		err = c.identifyPublished(&o, "pg_namespace", r.id("pnnspid"), r.id("pnpubid"))
	case "pg_auth_members":
		member, _ := c.names().RegName(types.Regrole, r.get("member").OID())
		role, _ := c.names().RegName(types.Regrole, r.get("roleid").OID())
		o.text = "membership of role " + member + " in role " + role
		o.description = o.text
	case "pg_default_acl":
		c.identifyDefaultACL(&o, r)
	}
	return o, err
}

// identifyRoutine completes the names of a function, procedure or aggregate.
func (c *call) identifyRoutine(o *identity, r *systemRow) {
	switch r.get("prokind").Int() {
	case 'a':
		o.kind = "aggregate"
	case 'p':
		o.kind = "procedure"
	default:
		o.kind = "function"
	}
	for _, t := range r.get("proargtypes").Array().Elems {
		o.args = append(o.args, c.qualifiedType(t.OID()))
	}
	o.text += "(" + strings.Join(o.args, ",") + ")"
	shown, _ := c.names().RegName(types.Regprocedure, r.get("oid").OID())
	o.description = "function " + shown
}

// identifyOperator completes the names of an operator.
func (c *call) identifyOperator(o *identity, r *systemRow, name string) {
	operands := []string{"NONE", "NONE"}
	for i, column := range []string{"oprleft", "oprright"} {
		if t := r.get(column).OID(); t != 0 {
			operands[i] = c.qualifiedType(t)
			o.args = append(o.args, operands[i])
		}
	}
	o.text = o.schema + "." + name + "(" + strings.Join(operands, ",") + ")"
	shown, _ := c.names().RegName(types.Regoperator, r.get("oid").OID())
	o.description = "operator " + shown
}

// identifyDefaultACL completes the names of default privileges.
func (c *call) identifyDefaultACL(o *identity, r *systemRow) {
	role, kind := "", byte(r.get("defaclobjtype").Int())
	if d := c.coll.ByID(r.id("defaclrole")); d != nil {
		role = d.Head().Name
	}
	of := defaultACLKinds[kind]
	o.names, o.args = []string{role}, []string{string(kind)}
	o.text = "for role " + quote.Ident(role)
	o.description = "default privileges on new " + strings.Replace(of, "tables", "relations", 1) + " belonging to role " + role
	if id := r.id("defaclnamespace"); id != 0 {
		schema := c.coll.SchemaName(id)
		o.names = append(o.names, schema)
		o.text += " in schema " + quote.Ident(schema)
		o.description += " in schema " + schema
	}
	o.text += " on " + of
}

// identifyRelation completes the names of a relation, or of one of its columns.
func (c *call) identifyRelation(o *identity, r *systemRow, sub int64) error {
	o.kind = relationKinds[byte(r.get("relkind").Int())]
	shown, _ := c.names().RegName(types.Regclass, r.get("oid").OID())
	o.description = o.kind + " " + shown
	if sub == 0 {
		return nil
	}
	o.kind += " column"
	column, err := c.systemRow(c.systemCatalog("pg_attribute"), "attrelid", r.get("oid"), func(a *systemRow) bool {
		return a.id("attrelid") == r.id("oid") && a.get("attnum").Int() == sub
	})
	if err != nil || column == nil {
		*o = identity{kind: o.kind}
		return err
	}
	name := column.text("attname")
	o.names = append(o.names, name)
	o.text += "." + quote.Ident(name)
	o.description = "column " + name + " of " + o.description
	return nil
}

// identifyPart completes the names of an object that belongs to a relation.
func (c *call) identifyPart(o *identity, relation catalog.ID, name string) error {
	rel, err := c.identify(c.systemCatalog("pg_class").ID, relation, 0)
	o.names, o.rawSchema = append(rel.names, name), rel.rawSchema
	o.text = quote.Ident(name) + " on " + rel.text
	kind := o.kind[strings.LastIndexByte(o.kind, ' ')+1:] // messages have "constraint" for a table constraint
	o.description = kind + " " + name + " on " + rel.description
	return err
}

// identifyMember completes the names of an operator or function of an operator family. The other arguments are the columns of its row.
func (c *call) identifyMember(o *identity, r *systemRow, what, family, left, right, number string, reg *types.T, member string) error {
	of, err := c.row("pg_opfamily", r.id(family))
	if err != nil || of == nil {
		return err
	}
	f, err := c.identify(of.from.ID, r.id(family), 0)
	n := strconv.FormatInt(r.get(number).Int(), 10)
	o.names = append(f.names, n)
	o.args = []string{c.qualifiedType(r.get(left).OID()), c.qualifiedType(r.get(right).OID())}
	o.text = fmt.Sprintf("%s %s (%s, %s) of %s", what, n, o.args[0], o.args[1], f.text)
	shown, _ := c.names().RegName(reg, r.get(member).OID())
	o.description = fmt.Sprintf("%s %s (%s, %s) of %s: %s", what, n, c.typeNamed(r.get(left).OID()), c.typeNamed(r.get(right).OID()), f.description, shown)
	return err
}

// nameVisible reports whether the name of an object finds it without its schema. The catalog has objects with names and schemas.
func (c *call) nameVisible(catalogName string, id catalog.ID) bool {
	visible := (*call).builtinVisible
	switch catalogName {
	case "pg_collation":
		visible = (*call).collationVisible
	case "pg_ts_config", "pg_ts_dict":
		visible = (*call).textSearchVisible
	case "pg_ts_template":
		visible = (*call).templateVisible
	case "pg_statistic_ext":
		visible = (*call).statisticsVisible
	case "pg_opclass", "pg_opfamily":
		visible = (*call).operatorGroupVisible
	}
	is, err := visible(c, id)
	return err == nil && !is.IsNull() && is.Bool()
}

// typeNamed returns the name of a type, as the search path shows it.
func (c *call) typeNamed(id types.OID) string {
	name, _ := c.names().RegName(types.Regtype, id)
	return name
}

// qualifiedType returns the name of a type with its schema. Types that have a name in the SQL standard, such as integer, have none.
func (c *call) qualifiedType(id types.OID) string {
	t := c.names().TypeByOID(id)
	if t == nil {
		return catalog.PgCatalogName + "." + c.typeNamed(id)
	}
	if t.IsArray() && !t.IsDomain() && t.OID != types.OIDInt2Vector && t.OID != types.OIDOidVector {
		return c.qualifiedType(t.Elem.OID) + "[]"
	}
	name := types.FormatType(t, -1, false)
	standard := name != t.Name || slices.Contains([]types.OID{types.OIDNumeric, types.OIDInterval, types.OIDBit}, t.OID)
	if t.OID == types.OIDChar || types.ByOID(t.OID) != nil && !standard {
		return catalog.PgCatalogName + "." + name
	}
	return name
}

// describeObject implements pg_describe_object.
func (c *call) describeObject() (types.Datum, error) {
	if c.id(0) == 0 && c.id(1) == 0 {
		return null, nil
	}
	o, err := c.identify(c.id(0), c.id(1), c.args[2].Int())
	if err != nil {
		return null, err
	}
	return textOr(o.description, o.description != "")
}

// identifyObject implements pg_identify_object.
func (c *call) identifyObject() (types.Datum, error) {
	o, err := c.identify(c.id(0), c.id(1), c.args[2].Int())
	if err != nil {
		return null, err
	}
	r := &types.Record{}
	for i, field := range []string{o.kind, o.schema, o.name, o.text} {
		d, _ := textOr(field, field != "" && (i == 0 || o.text != ""))
		r.Append([]string{"type", "schema", "name", "identity"}[i], types.Text, d)
	}
	return types.NewRecordDatum(r), nil
}

// identifyAsAddress implements pg_identify_object_as_address.
func (c *call) identifyAsAddress() (types.Datum, error) {
	o, err := c.identify(c.id(0), c.id(1), c.args[2].Int())
	if err != nil {
		return null, err
	}
	names, args := null, null
	if o.text != "" {
		names, args = types.NewTextArray(o.names), types.NewTextArray(o.args)
	}
	r := &types.Record{}
	r.Append("type", types.Text, textDatum(o.kind))
	r.Append("object_names", types.TextArray, names)
	r.Append("object_args", types.TextArray, args)
	return types.NewRecordDatum(r), nil
}
