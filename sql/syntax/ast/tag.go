package ast

import "fmt"

// This file has the command tags. They are the same as in PostgreSQL (tcop/cmdtaglist.h).

func (*Select) Tag() string { return "SELECT" }

func (*Insert) Tag() string { return "INSERT" }

func (*Update) Tag() string { return "UPDATE" }

func (*Delete) Tag() string { return "DELETE" }

func (*Merge) Tag() string { return "MERGE" }

func (*CreateTable) Tag() string { return "CREATE TABLE" }

func (*CreateIndex) Tag() string { return "CREATE INDEX" }

func (*CreateDatabase) Tag() string { return "CREATE DATABASE" }

func (*AlterDatabase) Tag() string { return "ALTER DATABASE" }

func (*DropDatabase) Tag() string { return "DROP DATABASE" }

func (*CreateSchema) Tag() string { return "CREATE SCHEMA" }

func (*CreateSequence) Tag() string { return "CREATE SEQUENCE" }

func (*AlterSequence) Tag() string { return "ALTER SEQUENCE" }

func (*CreateView) Tag() string { return "CREATE VIEW" }

func (*RefreshMaterializedView) Tag() string { return "REFRESH MATERIALIZED VIEW" }

func (*CreateEnum) Tag() string { return "CREATE TYPE" }

func (*AlterEnum) Tag() string { return "ALTER TYPE" }

func (*CreateComposite) Tag() string { return "CREATE TYPE" }

func (*AlterComposite) Tag() string { return "ALTER TYPE" }

func (*CreateBaseType) Tag() string { return "CREATE TYPE" }

// Tag implements Statement.
func (*CreateRange) Tag() string { return "CREATE TYPE" }

func (*CreateDomain) Tag() string { return "CREATE DOMAIN" }

func (*AlterDomain) Tag() string { return "ALTER DOMAIN" }

func (*CreateExtension) Tag() string { return "CREATE EXTENSION" }

func (s *CreatePolicy) Tag() string {
	if s.Alter {
		return "ALTER POLICY"
	}
	return "CREATE POLICY"
}

func (*CreateTrigger) Tag() string { return "CREATE TRIGGER" }

func (*CreateCollation) Tag() string { return "CREATE COLLATION" }

func (*UpdateExtension) Tag() string { return "ALTER EXTENSION" }

func (*AlterExtensionMember) Tag() string { return "ALTER EXTENSION" }

func (*AlterCollation) Tag() string { return "ALTER COLLATION" }

func (*CreateStatistics) Tag() string { return "CREATE STATISTICS" }

func (*AlterStatistics) Tag() string { return "ALTER STATISTICS" }

func (*Truncate) Tag() string { return "TRUNCATE TABLE" }

func (*Comment) Tag() string { return "COMMENT" }

func (*Call) Tag() string { return "CALL" }

func (*Do) Tag() string { return "DO" }

func (*CreateRole) Tag() string { return "CREATE ROLE" }

func (*AlterRole) Tag() string { return "ALTER ROLE" }

func (*DropRole) Tag() string { return "DROP ROLE" }

func (*ReassignOwned) Tag() string { return "REASSIGN OWNED" }

func (*DropOwned) Tag() string { return "DROP OWNED" }

func (*AlterDefaultPrivileges) Tag() string { return "ALTER DEFAULT PRIVILEGES" }

func (*Commit) Tag() string { return "COMMIT" }

func (*Rollback) Tag() string { return "ROLLBACK" }

func (*Savepoint) Tag() string { return "SAVEPOINT" }

func (*ReleaseSavepoint) Tag() string { return "RELEASE" }

func (*RollbackTo) Tag() string { return "ROLLBACK" }

func (*PrepareTransaction) Tag() string { return "PREPARE TRANSACTION" }

func (*CommitPrepared) Tag() string { return "COMMIT PREPARED" }

func (*RollbackPrepared) Tag() string { return "ROLLBACK PREPARED" }

func (*SetTransaction) Tag() string { return "SET" }

func (*SetConstraints) Tag() string { return "SET CONSTRAINTS" }

func (*Lock) Tag() string { return "LOCK TABLE" }

func (*Set) Tag() string { return "SET" }

func (*Reset) Tag() string { return "RESET" }

func (*Show) Tag() string { return "SHOW" }

func (*Prepare) Tag() string { return "PREPARE" }

func (*Execute) Tag() string { return "EXECUTE" }

func (*Listen) Tag() string { return "LISTEN" }

func (*Notify) Tag() string { return "NOTIFY" }

func (*Unlisten) Tag() string { return "UNLISTEN" }

func (*Load) Tag() string { return "LOAD" }

func (*DeclareCursor) Tag() string { return "DECLARE CURSOR" }

func (*Copy) Tag() string { return "COPY" }

func (*Explain) Tag() string { return "EXPLAIN" }

func (*Checkpoint) Tag() string { return "CHECKPOINT" }

func (*Reindex) Tag() string { return "REINDEX" }

func (*Cluster) Tag() string { return "CLUSTER" }

func (s *CreateTableAs) Tag() string {
	if s.Materialized {
		return "CREATE MATERIALIZED VIEW"
	}
	if s.Into {
		return "SELECT INTO"
	}
	return "CREATE TABLE AS"
}

func (s *AlterTable) Tag() string { return "ALTER " + s.Kind.String() }

func (s *Rename) Tag() string {
	switch s.Kind {
	case ObjectColumn, ObjectConstraint, ObjectDomainConstraint:
		return "ALTER " + s.Of.String()
	}
	return "ALTER " + s.Kind.String()
}

func (s *AlterSchema) Tag() string { return "ALTER " + s.Kind.String() }

func (s *AlterOwner) Tag() string { return "ALTER " + s.Kind.String() }

func (s *AlterSetting) Tag() string {
	switch {
	case s.System:
		return "ALTER SYSTEM"
	case s.Role != nil || s.AllRoles:
		return "ALTER ROLE"
	}
	return "ALTER DATABASE"
}

func (s *CreateFunction) Tag() string {
	if s.Procedure {
		return "CREATE PROCEDURE"
	}
	return "CREATE FUNCTION"
}

func (s *AlterFunction) Tag() string { return "ALTER " + s.Kind.String() }

func (s *Drop) Tag() string { return "DROP " + s.Kind.String() }

func (s *Grant) Tag() string {
	if s.Revoke {
		return "REVOKE"
	}
	return "GRANT"
}

func (s *GrantRole) Tag() string {
	if s.Revoke {
		return "REVOKE ROLE"
	}
	return "GRANT ROLE"
}

func (s *Begin) Tag() string {
	if s.Start {
		return "START TRANSACTION"
	}
	return "BEGIN"
}

func (s *Discard) Tag() string { return "DISCARD " + s.What }

func (s *Deallocate) Tag() string {
	if s.Name == "" {
		return "DEALLOCATE ALL"
	}
	return "DEALLOCATE"
}

func (s *Fetch) Tag() string {
	if s.Move {
		return "MOVE"
	}
	return "FETCH"
}

func (s *CloseCursor) Tag() string {
	if s.Name == "" {
		return "CLOSE CURSOR ALL"
	}
	return "CLOSE CURSOR"
}

func (s *Vacuum) Tag() string {
	if s.AnalyzeOnly {
		return "ANALYZE"
	}
	return "VACUUM"
}

// CommandName returns the name of a statement for error messages. It is the tag, or for a SELECT with a locking clause, the name
// of that clause.
func CommandName(st Statement) string {
	if q, ok := st.(*Select); ok && len(q.Locking) > 0 {
		return fmt.Sprintf("%s %s", st.Tag(), q.Locking[0].Strength)
	}
	return st.Tag()
}
