package token

// This file has the keywords of PostgreSQL 18, as pg_get_keywords() lists them. The class of a keyword says where it can be used
// as a name:
//
//	Unreserved    any name
//	ColumnName    a column, table or alias, but not a function or type
//	TypeFuncName  a function or type, but not a column
//	Reserved      nothing but a label after AS
//
// Keywords with the mark bare can also be labels without AS.

// Keyword identifies a keyword.
type Keyword uint16

// Class says where a keyword can be a name.
type Class uint8

// The classes.
const (
	Unreserved Class = iota
	ColumnName
	TypeFuncName
	Reserved
)

// The keywords. They are in upper case, so that they differ from the kinds of tokens.
const (
	NoKeyword Keyword = iota
	ABORT
	ABSOLUTE
	ACCESS
	ACTION
	ADD
	ADMIN
	AFTER
	AGGREGATE
	ALL
	ALSO
	ALTER
	ALWAYS
	ANALYSE
	ANALYZE
	AND
	ANY
	ARRAY
	AS
	ASC
	ASENSITIVE
	ASSERTION
	ASSIGNMENT
	ASYMMETRIC
	AT
	ATOMIC
	ATTACH
	ATTRIBUTE
	AUTHORIZATION
	BACKWARD
	BEFORE
	BEGIN
	BETWEEN
	BIGINT
	BINARY
	BIT
	BOOLEAN
	BOTH
	BREADTH
	BY
	CACHE
	CALL
	CALLED
	CASCADE
	CASCADED
	CASE
	CAST
	CATALOG
	CHAIN
	CHAR
	CHARACTER
	CHARACTERISTICS
	CHECK
	CHECKPOINT
	CLASS
	CLOSE
	CLUSTER
	COALESCE
	COLLATE
	COLLATION
	COLUMN
	COLUMNS
	COMMENT
	COMMENTS
	COMMIT
	COMMITTED
	COMPRESSION
	CONCURRENTLY
	CONFIGURATION
	CONFLICT
	CONNECTION
	CONSTRAINT
	CONSTRAINTS
	CONTENT
	CONTINUE
	CONVERSION
	COPY
	COST
	CREATE
	CROSS
	CSV
	CUBE
	CURRENT
	CURRENT_CATALOG
	CURRENT_DATE
	CURRENT_ROLE
	CURRENT_SCHEMA
	CURRENT_TIME
	CURRENT_TIMESTAMP
	CURRENT_USER
	CURSOR
	CYCLE
	DATA
	DATABASE
	DAY
	DEALLOCATE
	DEC
	DECIMAL
	DECLARE
	DEFAULT
	DEFAULTS
	DEFERRABLE
	DEFERRED
	DEFINER
	DELETE
	DELIMITER
	DELIMITERS
	DEPENDS
	DEPTH
	DESC
	DETACH
	DICTIONARY
	DISABLE
	DISCARD
	DISTINCT
	DO
	DOCUMENT
	DOMAIN
	DOUBLE
	DROP
	EACH
	ELSE
	ENABLE
	ENCODING
	ENCRYPTED
	END
	ENFORCED
	ENUM
	ESCAPE
	EVENT
	EXCEPT
	EXCLUDE
	EXCLUDING
	EXCLUSIVE
	EXECUTE
	EXISTS
	EXPLAIN
	EXPRESSION
	EXTENSION
	EXTERNAL
	EXTRACT
	FALSE
	FAMILY
	FETCH
	FILTER
	FINALIZE
	FIRST
	FLOAT
	FOLLOWING
	FOR
	FORCE
	FOREIGN
	FORWARD
	FREEZE
	FROM
	FULL
	FUNCTION
	FUNCTIONS
	GENERATED
	GLOBAL
	GRANT
	GRANTED
	GREATEST
	GROUP
	GROUPING
	GROUPS
	HANDLER
	HAVING
	HEADER
	HOLD
	HOUR
	IDENTITY
	IF
	ILIKE
	IMMEDIATE
	IMMUTABLE
	IMPLICIT
	IMPORT
	IN
	INCLUDE
	INCLUDING
	INCREMENT
	INDEX
	INDEXES
	INHERIT
	INHERITS
	INITIALLY
	INLINE
	INNER
	INOUT
	INPUT
	INSENSITIVE
	INSERT
	INSTEAD
	INT
	INTEGER
	INTERSECT
	INTERVAL
	INTO
	INVOKER
	IS
	ISNULL
	ISOLATION
	JOIN
	KEY
	LABEL
	LANGUAGE
	LARGE
	LAST
	LATERAL
	LEADING
	LEAKPROOF
	LEAST
	LEFT
	LEVEL
	LIKE
	LIMIT
	LISTEN
	LOAD
	LOCAL
	LOCALTIME
	LOCALTIMESTAMP
	LOCATION
	LOCK
	LOCKED
	LOGGED
	MAPPING
	MATCH
	MATCHED
	MATERIALIZED
	MAXVALUE
	MERGE
	METHOD
	MINUTE
	MINVALUE
	MODE
	MONTH
	MOVE
	NAME
	NAMES
	NATIONAL
	NATURAL
	NCHAR
	NEW
	NEXT
	NFC
	NFD
	NFKC
	NFKD
	NO
	NONE
	NORMALIZE
	NORMALIZED
	NOT
	NOTHING
	NOTIFY
	NOTNULL
	NOWAIT
	NULL
	NULLIF
	NULLS
	NUMERIC
	OBJECT
	OF
	OFF
	OFFSET
	OIDS
	OLD
	ON
	ONLY
	OPERATOR
	OPTION
	OPTIONS
	OR
	ORDER
	ORDINALITY
	OTHERS
	OUT
	OUTER
	OVER
	OVERLAPS
	OVERLAY
	OVERRIDING
	OWNED
	OWNER
	PARALLEL
	PARAMETER
	PARSER
	PARTIAL
	PARTITION
	PASSING
	PASSWORD
	PERIOD
	PLACING
	PLANS
	POLICY
	POSITION
	PRECEDING
	PRECISION
	PREPARE
	PREPARED
	PRESERVE
	PRIMARY
	PRIOR
	PRIVILEGES
	PROCEDURAL
	PROCEDURE
	PROCEDURES
	PROGRAM
	PUBLICATION
	QUOTE
	RANGE
	READ
	REAL
	REASSIGN
	RECHECK
	RECURSIVE
	REF
	REFERENCES
	REFERENCING
	REFRESH
	REINDEX
	RELATIVE
	RELEASE
	RENAME
	REPEATABLE
	REPLACE
	REPLICA
	RESET
	RESTART
	RESTRICT
	RETURN
	RETURNING
	RETURNS
	REVOKE
	RIGHT
	ROLE
	ROLLBACK
	ROLLUP
	ROUTINE
	ROUTINES
	ROW
	ROWS
	RULE
	SAVEPOINT
	SCHEMA
	SCHEMAS
	SCROLL
	SEARCH
	SECOND
	SECURITY
	SELECT
	SEQUENCE
	SEQUENCES
	SERIALIZABLE
	SERVER
	SESSION
	SESSION_USER
	SET
	SETOF
	SETS
	SHARE
	SHOW
	SIMILAR
	SIMPLE
	SKIP
	SMALLINT
	SNAPSHOT
	SOME
	SQL
	STABLE
	STANDALONE
	START
	STATEMENT
	STATISTICS
	STDIN
	STDOUT
	STORAGE
	STORED
	STRICT
	STRIP
	SUBSCRIPTION
	SUBSTRING
	SUPPORT
	SYMMETRIC
	SYSID
	SYSTEM
	SYSTEM_USER
	TABLE
	TABLES
	TABLESAMPLE
	TABLESPACE
	TEMP
	TEMPLATE
	TEMPORARY
	TEXT
	THEN
	TIES
	TIME
	TIMESTAMP
	TO
	TRAILING
	TRANSACTION
	TRANSFORM
	TREAT
	TRIGGER
	TRIM
	TRUE
	TRUNCATE
	TRUSTED
	TYPE
	TYPES
	UESCAPE
	UNBOUNDED
	UNCOMMITTED
	UNENCRYPTED
	UNION
	UNIQUE
	UNKNOWN
	UNLISTEN
	UNLOGGED
	UNTIL
	UPDATE
	USER
	USING
	VACUUM
	VALID
	VALIDATE
	VALIDATOR
	VALUE
	VALUES
	VARCHAR
	VARIADIC
	VARYING
	VERBOSE
	VERSION
	VIEW
	VIEWS
	VOLATILE
	WHEN
	WHERE
	WHITESPACE
	WINDOW
	WITH
	WITHIN
	WITHOUT
	WORK
	WRAPPER
	WRITE
	XML
	XMLATTRIBUTES
	XMLCONCAT
	XMLELEMENT
	XMLEXISTS
	XMLFOREST
	XMLNAMESPACES
	XMLPARSE
	XMLPI
	XMLROOT
	XMLSERIALIZE
	XMLTABLE
	YEAR
	YES
	ZONE
	kwCount
)

type keywordInfo struct {
	Word  string
	class Class
	Bare  bool
}

// Keywords describes each keyword.
var Keywords = [kwCount]keywordInfo{
	ABORT:             {"abort", Unreserved, true},
	ABSOLUTE:          {"absolute", Unreserved, true},
	ACCESS:            {"access", Unreserved, true},
	ACTION:            {"action", Unreserved, true},
	ADD:               {"add", Unreserved, true},
	ADMIN:             {"admin", Unreserved, true},
	AFTER:             {"after", Unreserved, true},
	AGGREGATE:         {"aggregate", Unreserved, true},
	ALL:               {"all", Reserved, true},
	ALSO:              {"also", Unreserved, true},
	ALTER:             {"alter", Unreserved, true},
	ALWAYS:            {"always", Unreserved, true},
	ANALYSE:           {"analyse", Reserved, true},
	ANALYZE:           {"analyze", Reserved, true},
	AND:               {"and", Reserved, true},
	ANY:               {"any", Reserved, true},
	ARRAY:             {"array", Reserved, false},
	AS:                {"as", Reserved, false},
	ASC:               {"asc", Reserved, true},
	ASENSITIVE:        {"asensitive", Unreserved, true},
	ASSERTION:         {"assertion", Unreserved, true},
	ASSIGNMENT:        {"assignment", Unreserved, true},
	ASYMMETRIC:        {"asymmetric", Reserved, true},
	AT:                {"at", Unreserved, true},
	ATOMIC:            {"atomic", Unreserved, true},
	ATTACH:            {"attach", Unreserved, true},
	ATTRIBUTE:         {"attribute", Unreserved, true},
	AUTHORIZATION:     {"authorization", TypeFuncName, true},
	BACKWARD:          {"backward", Unreserved, true},
	BEFORE:            {"before", Unreserved, true},
	BEGIN:             {"begin", Unreserved, true},
	BETWEEN:           {"between", ColumnName, true},
	BIGINT:            {"bigint", ColumnName, true},
	BINARY:            {"binary", TypeFuncName, true},
	BIT:               {"bit", ColumnName, true},
	BOOLEAN:           {"boolean", ColumnName, true},
	BOTH:              {"both", Reserved, true},
	BREADTH:           {"breadth", Unreserved, true},
	BY:                {"by", Unreserved, true},
	CACHE:             {"cache", Unreserved, true},
	CALL:              {"call", Unreserved, true},
	CALLED:            {"called", Unreserved, true},
	CASCADE:           {"cascade", Unreserved, true},
	CASCADED:          {"cascaded", Unreserved, true},
	CASE:              {"case", Reserved, true},
	CAST:              {"cast", Reserved, true},
	CATALOG:           {"catalog", Unreserved, true},
	CHAIN:             {"chain", Unreserved, true},
	CHAR:              {"char", ColumnName, false},
	CHARACTER:         {"character", ColumnName, false},
	CHARACTERISTICS:   {"characteristics", Unreserved, true},
	CHECK:             {"check", Reserved, true},
	CHECKPOINT:        {"checkpoint", Unreserved, true},
	CLASS:             {"class", Unreserved, true},
	CLOSE:             {"close", Unreserved, true},
	CLUSTER:           {"cluster", Unreserved, true},
	COALESCE:          {"coalesce", ColumnName, true},
	COLLATE:           {"collate", Reserved, true},
	COLLATION:         {"collation", TypeFuncName, true},
	COLUMN:            {"column", Reserved, true},
	COLUMNS:           {"columns", Unreserved, true},
	COMMENT:           {"comment", Unreserved, true},
	COMMENTS:          {"comments", Unreserved, true},
	COMMIT:            {"commit", Unreserved, true},
	COMMITTED:         {"committed", Unreserved, true},
	COMPRESSION:       {"compression", Unreserved, true},
	CONCURRENTLY:      {"concurrently", TypeFuncName, true},
	CONFIGURATION:     {"configuration", Unreserved, true},
	CONFLICT:          {"conflict", Unreserved, true},
	CONNECTION:        {"connection", Unreserved, true},
	CONSTRAINT:        {"constraint", Reserved, true},
	CONSTRAINTS:       {"constraints", Unreserved, true},
	CONTENT:           {"content", Unreserved, true},
	CONTINUE:          {"continue", Unreserved, true},
	CONVERSION:        {"conversion", Unreserved, true},
	COPY:              {"copy", Unreserved, true},
	COST:              {"cost", Unreserved, true},
	CREATE:            {"create", Reserved, false},
	CROSS:             {"cross", TypeFuncName, true},
	CSV:               {"csv", Unreserved, true},
	CUBE:              {"cube", Unreserved, true},
	CURRENT:           {"current", Unreserved, true},
	CURRENT_CATALOG:   {"current_catalog", Reserved, true},
	CURRENT_DATE:      {"current_date", Reserved, true},
	CURRENT_ROLE:      {"current_role", Reserved, true},
	CURRENT_SCHEMA:    {"current_schema", TypeFuncName, true},
	CURRENT_TIME:      {"current_time", Reserved, true},
	CURRENT_TIMESTAMP: {"current_timestamp", Reserved, true},
	CURRENT_USER:      {"current_user", Reserved, true},
	CURSOR:            {"cursor", Unreserved, true},
	CYCLE:             {"cycle", Unreserved, true},
	DATA:              {"data", Unreserved, true},
	DATABASE:          {"database", Unreserved, true},
	DAY:               {"day", Unreserved, false},
	DEALLOCATE:        {"deallocate", Unreserved, true},
	DEC:               {"dec", ColumnName, true},
	DECIMAL:           {"decimal", ColumnName, true},
	DECLARE:           {"declare", Unreserved, true},
	DEFAULT:           {"default", Reserved, true},
	DEFAULTS:          {"defaults", Unreserved, true},
	DEFERRABLE:        {"deferrable", Reserved, true},
	DEFERRED:          {"deferred", Unreserved, true},
	DEFINER:           {"definer", Unreserved, true},
	DELETE:            {"delete", Unreserved, true},
	DELIMITER:         {"delimiter", Unreserved, true},
	DELIMITERS:        {"delimiters", Unreserved, true},
	DEPENDS:           {"depends", Unreserved, true},
	DEPTH:             {"depth", Unreserved, true},
	DESC:              {"desc", Reserved, true},
	DETACH:            {"detach", Unreserved, true},
	DICTIONARY:        {"dictionary", Unreserved, true},
	DISABLE:           {"disable", Unreserved, true},
	DISCARD:           {"discard", Unreserved, true},
	DISTINCT:          {"distinct", Reserved, true},
	DO:                {"do", Reserved, true},
	DOCUMENT:          {"document", Unreserved, true},
	DOMAIN:            {"domain", Unreserved, true},
	DOUBLE:            {"double", Unreserved, true},
	DROP:              {"drop", Unreserved, true},
	EACH:              {"each", Unreserved, true},
	ELSE:              {"else", Reserved, true},
	ENABLE:            {"enable", Unreserved, true},
	ENCODING:          {"encoding", Unreserved, true},
	ENCRYPTED:         {"encrypted", Unreserved, true},
	END:               {"end", Reserved, true},
	ENFORCED:          {"enforced", Unreserved, true},
	ENUM:              {"enum", Unreserved, true},
	ESCAPE:            {"escape", Unreserved, true},
	EVENT:             {"event", Unreserved, true},
	EXCEPT:            {"except", Reserved, false},
	EXCLUDE:           {"exclude", Unreserved, true},
	EXCLUDING:         {"excluding", Unreserved, true},
	EXCLUSIVE:         {"exclusive", Unreserved, true},
	EXECUTE:           {"execute", Unreserved, true},
	EXISTS:            {"exists", ColumnName, true},
	EXPLAIN:           {"explain", Unreserved, true},
	EXPRESSION:        {"expression", Unreserved, true},
	EXTENSION:         {"extension", Unreserved, true},
	EXTERNAL:          {"external", Unreserved, true},
	EXTRACT:           {"extract", ColumnName, true},
	FALSE:             {"false", Reserved, true},
	FAMILY:            {"family", Unreserved, true},
	FETCH:             {"fetch", Reserved, false},
	FILTER:            {"filter", Unreserved, false},
	FINALIZE:          {"finalize", Unreserved, true},
	FIRST:             {"first", Unreserved, true},
	FLOAT:             {"float", ColumnName, true},
	FOLLOWING:         {"following", Unreserved, true},
	FOR:               {"for", Reserved, false},
	FORCE:             {"force", Unreserved, true},
	FOREIGN:           {"foreign", Reserved, true},
	FORWARD:           {"forward", Unreserved, true},
	FREEZE:            {"freeze", TypeFuncName, true},
	FROM:              {"from", Reserved, false},
	FULL:              {"full", TypeFuncName, true},
	FUNCTION:          {"function", Unreserved, true},
	FUNCTIONS:         {"functions", Unreserved, true},
	GENERATED:         {"generated", Unreserved, true},
	GLOBAL:            {"global", Unreserved, true},
	GRANT:             {"grant", Reserved, false},
	GRANTED:           {"granted", Unreserved, true},
	GREATEST:          {"greatest", ColumnName, true},
	GROUP:             {"group", Reserved, false},
	GROUPING:          {"grouping", ColumnName, true},
	GROUPS:            {"groups", Unreserved, true},
	HANDLER:           {"handler", Unreserved, true},
	HAVING:            {"having", Reserved, false},
	HEADER:            {"header", Unreserved, true},
	HOLD:              {"hold", Unreserved, true},
	HOUR:              {"hour", Unreserved, false},
	IDENTITY:          {"identity", Unreserved, true},
	IF:                {"if", Unreserved, true},
	ILIKE:             {"ilike", TypeFuncName, true},
	IMMEDIATE:         {"immediate", Unreserved, true},
	IMMUTABLE:         {"immutable", Unreserved, true},
	IMPLICIT:          {"implicit", Unreserved, true},
	IMPORT:            {"import", Unreserved, true},
	IN:                {"in", Reserved, true},
	INCLUDE:           {"include", Unreserved, true},
	INCLUDING:         {"including", Unreserved, true},
	INCREMENT:         {"increment", Unreserved, true},
	INDEX:             {"index", Unreserved, true},
	INDEXES:           {"indexes", Unreserved, true},
	INHERIT:           {"inherit", Unreserved, true},
	INHERITS:          {"inherits", Unreserved, true},
	INITIALLY:         {"initially", Reserved, true},
	INLINE:            {"inline", Unreserved, true},
	INNER:             {"inner", TypeFuncName, true},
	INOUT:             {"inout", ColumnName, true},
	INPUT:             {"input", Unreserved, true},
	INSENSITIVE:       {"insensitive", Unreserved, true},
	INSERT:            {"insert", Unreserved, true},
	INSTEAD:           {"instead", Unreserved, true},
	INT:               {"int", ColumnName, true},
	INTEGER:           {"integer", ColumnName, true},
	INTERSECT:         {"intersect", Reserved, false},
	INTERVAL:          {"interval", ColumnName, true},
	INTO:              {"into", Reserved, false},
	INVOKER:           {"invoker", Unreserved, true},
	IS:                {"is", TypeFuncName, true},
	ISNULL:            {"isnull", TypeFuncName, false},
	ISOLATION:         {"isolation", Unreserved, true},
	JOIN:              {"join", TypeFuncName, true},
	KEY:               {"key", Unreserved, true},
	LABEL:             {"label", Unreserved, true},
	LANGUAGE:          {"language", Unreserved, true},
	LARGE:             {"large", Unreserved, true},
	LAST:              {"last", Unreserved, true},
	LATERAL:           {"lateral", Reserved, true},
	LEADING:           {"leading", Reserved, true},
	LEAKPROOF:         {"leakproof", Unreserved, true},
	LEAST:             {"least", ColumnName, true},
	LEFT:              {"left", TypeFuncName, true},
	LEVEL:             {"level", Unreserved, true},
	LIKE:              {"like", TypeFuncName, true},
	LIMIT:             {"limit", Reserved, false},
	LISTEN:            {"listen", Unreserved, true},
	LOAD:              {"load", Unreserved, true},
	LOCAL:             {"local", Unreserved, true},
	LOCALTIME:         {"localtime", Reserved, true},
	LOCALTIMESTAMP:    {"localtimestamp", Reserved, true},
	LOCATION:          {"location", Unreserved, true},
	LOCK:              {"lock", Unreserved, true},
	LOCKED:            {"locked", Unreserved, true},
	LOGGED:            {"logged", Unreserved, true},
	MAPPING:           {"mapping", Unreserved, true},
	MATCH:             {"match", Unreserved, true},
	MATCHED:           {"matched", Unreserved, true},
	MATERIALIZED:      {"materialized", Unreserved, true},
	MAXVALUE:          {"maxvalue", Unreserved, true},
	MERGE:             {"merge", Unreserved, true},
	METHOD:            {"method", Unreserved, true},
	MINUTE:            {"minute", Unreserved, false},
	MINVALUE:          {"minvalue", Unreserved, true},
	MODE:              {"mode", Unreserved, true},
	MONTH:             {"month", Unreserved, false},
	MOVE:              {"move", Unreserved, true},
	NAME:              {"name", Unreserved, true},
	NAMES:             {"names", Unreserved, true},
	NATIONAL:          {"national", ColumnName, true},
	NATURAL:           {"natural", TypeFuncName, true},
	NCHAR:             {"nchar", ColumnName, true},
	NEW:               {"new", Unreserved, true},
	NEXT:              {"next", Unreserved, true},
	NFC:               {"nfc", Unreserved, true},
	NFD:               {"nfd", Unreserved, true},
	NFKC:              {"nfkc", Unreserved, true},
	NFKD:              {"nfkd", Unreserved, true},
	NO:                {"no", Unreserved, true},
	NONE:              {"none", ColumnName, true},
	NORMALIZE:         {"normalize", ColumnName, true},
	NORMALIZED:        {"normalized", Unreserved, true},
	NOT:               {"not", Reserved, true},
	NOTHING:           {"nothing", Unreserved, true},
	NOTIFY:            {"notify", Unreserved, true},
	NOTNULL:           {"notnull", TypeFuncName, false},
	NOWAIT:            {"nowait", Unreserved, true},
	NULL:              {"null", Reserved, true},
	NULLIF:            {"nullif", ColumnName, true},
	NULLS:             {"nulls", Unreserved, true},
	NUMERIC:           {"numeric", ColumnName, true},
	OBJECT:            {"object", Unreserved, true},
	OF:                {"of", Unreserved, true},
	OFF:               {"off", Unreserved, true},
	OFFSET:            {"offset", Reserved, false},
	OIDS:              {"oids", Unreserved, true},
	OLD:               {"old", Unreserved, true},
	ON:                {"on", Reserved, false},
	ONLY:              {"only", Reserved, true},
	OPERATOR:          {"operator", Unreserved, true},
	OPTION:            {"option", Unreserved, true},
	OPTIONS:           {"options", Unreserved, true},
	OR:                {"or", Reserved, true},
	ORDER:             {"order", Reserved, false},
	ORDINALITY:        {"ordinality", Unreserved, true},
	OTHERS:            {"others", Unreserved, true},
	OUT:               {"out", ColumnName, true},
	OUTER:             {"outer", TypeFuncName, true},
	OVER:              {"over", Unreserved, false},
	OVERLAPS:          {"overlaps", TypeFuncName, false},
	OVERLAY:           {"overlay", ColumnName, true},
	OVERRIDING:        {"overriding", Unreserved, true},
	OWNED:             {"owned", Unreserved, true},
	OWNER:             {"owner", Unreserved, true},
	PARALLEL:          {"parallel", Unreserved, true},
	PARAMETER:         {"parameter", Unreserved, true},
	PARSER:            {"parser", Unreserved, true},
	PARTIAL:           {"partial", Unreserved, true},
	PARTITION:         {"partition", Unreserved, true},
	PASSING:           {"passing", Unreserved, true},
	PASSWORD:          {"password", Unreserved, true},
	PERIOD:            {"period", Unreserved, true},
	PLACING:           {"placing", Reserved, true},
	PLANS:             {"plans", Unreserved, true},
	POLICY:            {"policy", Unreserved, true},
	POSITION:          {"position", ColumnName, true},
	PRECEDING:         {"preceding", Unreserved, true},
	PRECISION:         {"precision", ColumnName, false},
	PREPARE:           {"prepare", Unreserved, true},
	PREPARED:          {"prepared", Unreserved, true},
	PRESERVE:          {"preserve", Unreserved, true},
	PRIMARY:           {"primary", Reserved, true},
	PRIOR:             {"prior", Unreserved, true},
	PRIVILEGES:        {"privileges", Unreserved, true},
	PROCEDURAL:        {"procedural", Unreserved, true},
	PROCEDURE:         {"procedure", Unreserved, true},
	PROCEDURES:        {"procedures", Unreserved, true},
	PROGRAM:           {"program", Unreserved, true},
	PUBLICATION:       {"publication", Unreserved, true},
	QUOTE:             {"quote", Unreserved, true},
	RANGE:             {"range", Unreserved, true},
	READ:              {"read", Unreserved, true},
	REAL:              {"real", ColumnName, true},
	REASSIGN:          {"reassign", Unreserved, true},
	RECHECK:           {"recheck", Unreserved, true},
	RECURSIVE:         {"recursive", Unreserved, true},
	REF:               {"ref", Unreserved, true},
	REFERENCES:        {"references", Reserved, true},
	REFERENCING:       {"referencing", Unreserved, true},
	REFRESH:           {"refresh", Unreserved, true},
	REINDEX:           {"reindex", Unreserved, true},
	RELATIVE:          {"relative", Unreserved, true},
	RELEASE:           {"release", Unreserved, true},
	RENAME:            {"rename", Unreserved, true},
	REPEATABLE:        {"repeatable", Unreserved, true},
	REPLACE:           {"replace", Unreserved, true},
	REPLICA:           {"replica", Unreserved, true},
	RESET:             {"reset", Unreserved, true},
	RESTART:           {"restart", Unreserved, true},
	RESTRICT:          {"restrict", Unreserved, true},
	RETURN:            {"return", Unreserved, true},
	RETURNING:         {"returning", Reserved, false},
	RETURNS:           {"returns", Unreserved, true},
	REVOKE:            {"revoke", Unreserved, true},
	RIGHT:             {"right", TypeFuncName, true},
	ROLE:              {"role", Unreserved, true},
	ROLLBACK:          {"rollback", Unreserved, true},
	ROLLUP:            {"rollup", Unreserved, true},
	ROUTINE:           {"routine", Unreserved, true},
	ROUTINES:          {"routines", Unreserved, true},
	ROW:               {"row", ColumnName, true},
	ROWS:              {"rows", Unreserved, true},
	RULE:              {"rule", Unreserved, true},
	SAVEPOINT:         {"savepoint", Unreserved, true},
	SCHEMA:            {"schema", Unreserved, true},
	SCHEMAS:           {"schemas", Unreserved, true},
	SCROLL:            {"scroll", Unreserved, true},
	SEARCH:            {"search", Unreserved, true},
	SECOND:            {"second", Unreserved, false},
	SECURITY:          {"security", Unreserved, true},
	SELECT:            {"select", Reserved, true},
	SEQUENCE:          {"sequence", Unreserved, true},
	SEQUENCES:         {"sequences", Unreserved, true},
	SERIALIZABLE:      {"serializable", Unreserved, true},
	SERVER:            {"server", Unreserved, true},
	SESSION:           {"session", Unreserved, true},
	SESSION_USER:      {"session_user", Reserved, true},
	SET:               {"set", Unreserved, true},
	SETOF:             {"setof", ColumnName, true},
	SETS:              {"sets", Unreserved, true},
	SHARE:             {"share", Unreserved, true},
	SHOW:              {"show", Unreserved, true},
	SIMILAR:           {"similar", TypeFuncName, true},
	SIMPLE:            {"simple", Unreserved, true},
	SKIP:              {"skip", Unreserved, true},
	SMALLINT:          {"smallint", ColumnName, true},
	SNAPSHOT:          {"snapshot", Unreserved, true},
	SOME:              {"some", Reserved, true},
	SQL:               {"sql", Unreserved, true},
	STABLE:            {"stable", Unreserved, true},
	STANDALONE:        {"standalone", Unreserved, true},
	START:             {"start", Unreserved, true},
	STATEMENT:         {"statement", Unreserved, true},
	STATISTICS:        {"statistics", Unreserved, true},
	STDIN:             {"stdin", Unreserved, true},
	STDOUT:            {"stdout", Unreserved, true},
	STORAGE:           {"storage", Unreserved, true},
	STORED:            {"stored", Unreserved, true},
	STRICT:            {"strict", Unreserved, true},
	STRIP:             {"strip", Unreserved, true},
	SUBSCRIPTION:      {"subscription", Unreserved, true},
	SUBSTRING:         {"substring", ColumnName, true},
	SUPPORT:           {"support", Unreserved, true},
	SYMMETRIC:         {"symmetric", Reserved, true},
	SYSID:             {"sysid", Unreserved, true},
	SYSTEM:            {"system", Unreserved, true},
	SYSTEM_USER:       {"system_user", Reserved, true},
	TABLE:             {"table", Reserved, true},
	TABLES:            {"tables", Unreserved, true},
	TABLESAMPLE:       {"tablesample", TypeFuncName, true},
	TABLESPACE:        {"tablespace", Unreserved, true},
	TEMP:              {"temp", Unreserved, true},
	TEMPLATE:          {"template", Unreserved, true},
	TEMPORARY:         {"temporary", Unreserved, true},
	TEXT:              {"text", Unreserved, true},
	THEN:              {"then", Reserved, true},
	TIES:              {"ties", Unreserved, true},
	TIME:              {"time", ColumnName, true},
	TIMESTAMP:         {"timestamp", ColumnName, true},
	TO:                {"to", Reserved, false},
	TRAILING:          {"trailing", Reserved, true},
	TRANSACTION:       {"transaction", Unreserved, true},
	TRANSFORM:         {"transform", Unreserved, true},
	TREAT:             {"treat", ColumnName, true},
	TRIGGER:           {"trigger", Unreserved, true},
	TRIM:              {"trim", ColumnName, true},
	TRUE:              {"true", Reserved, true},
	TRUNCATE:          {"truncate", Unreserved, true},
	TRUSTED:           {"trusted", Unreserved, true},
	TYPE:              {"type", Unreserved, true},
	TYPES:             {"types", Unreserved, true},
	UESCAPE:           {"uescape", Unreserved, true},
	UNBOUNDED:         {"unbounded", Unreserved, true},
	UNCOMMITTED:       {"uncommitted", Unreserved, true},
	UNENCRYPTED:       {"unencrypted", Unreserved, true},
	UNION:             {"union", Reserved, false},
	UNIQUE:            {"unique", Reserved, true},
	UNKNOWN:           {"unknown", Unreserved, true},
	UNLISTEN:          {"unlisten", Unreserved, true},
	UNLOGGED:          {"unlogged", Unreserved, true},
	UNTIL:             {"until", Unreserved, true},
	UPDATE:            {"update", Unreserved, true},
	USER:              {"user", Reserved, true},
	USING:             {"using", Reserved, true},
	VACUUM:            {"vacuum", Unreserved, true},
	VALID:             {"valid", Unreserved, true},
	VALIDATE:          {"validate", Unreserved, true},
	VALIDATOR:         {"validator", Unreserved, true},
	VALUE:             {"value", Unreserved, true},
	VALUES:            {"values", ColumnName, true},
	VARCHAR:           {"varchar", ColumnName, true},
	VARIADIC:          {"variadic", Reserved, true},
	VARYING:           {"varying", Unreserved, false},
	VERBOSE:           {"verbose", TypeFuncName, true},
	VERSION:           {"version", Unreserved, true},
	VIEW:              {"view", Unreserved, true},
	VIEWS:             {"views", Unreserved, true},
	VOLATILE:          {"volatile", Unreserved, true},
	WHEN:              {"when", Reserved, true},
	WHERE:             {"where", Reserved, false},
	WHITESPACE:        {"whitespace", Unreserved, true},
	WINDOW:            {"window", Reserved, false},
	WITH:              {"with", Reserved, false},
	WITHIN:            {"within", Unreserved, false},
	WITHOUT:           {"without", Unreserved, false},
	WORK:              {"work", Unreserved, true},
	WRAPPER:           {"wrapper", Unreserved, true},
	WRITE:             {"write", Unreserved, true},
	XML:               {"xml", Unreserved, true},
	XMLATTRIBUTES:     {"xmlattributes", ColumnName, true},
	XMLCONCAT:         {"xmlconcat", ColumnName, true},
	XMLELEMENT:        {"xmlelement", ColumnName, true},
	XMLEXISTS:         {"xmlexists", ColumnName, true},
	XMLFOREST:         {"xmlforest", ColumnName, true},
	XMLNAMESPACES:     {"xmlnamespaces", ColumnName, true},
	XMLPARSE:          {"xmlparse", ColumnName, true},
	XMLPI:             {"xmlpi", ColumnName, true},
	XMLROOT:           {"xmlroot", ColumnName, true},
	XMLSERIALIZE:      {"xmlserialize", ColumnName, true},
	XMLTABLE:          {"xmltable", ColumnName, true},
	YEAR:              {"year", Unreserved, false},
	YES:               {"yes", Unreserved, true},
	ZONE:              {"zone", Unreserved, true},
}

// keywordSlots is a hash table with open addressing that maps words to keywords. A lookup usually needs one hash and one
// comparison.
var keywordSlots = func() (t [keywordSlotCount]Keyword) {
	for k := NoKeyword + 1; k < kwCount; k++ {
		i := keywordHash(Keywords[k].Word)
		for t[i] != NoKeyword {
			i = (i + 1) % keywordSlotCount
		}
		t[i] = k
	}
	return t
}()

const (
	keywordSlotCount = 2048
	keywordLenMax    = len("current_timestamp")
)

func keywordHash(s string) uint32 {
	h := uint32(2166136261)
	for i := range len(s) {
		h = (h ^ uint32(s[i])) * 16777619
	}
	return (h ^ h>>15) % keywordSlotCount
}

// lookupKeyword returns the keyword for a word in lower case.
func lookupKeyword(s string) Keyword {
	if len(s) > keywordLenMax {
		return NoKeyword
	}
	for i := keywordHash(s); ; i = (i + 1) % keywordSlotCount {
		k := keywordSlots[i]
		if k == NoKeyword || Keywords[k].Word == s {
			return k
		}
	}
}
