package utility

import (
	"net/url"
	"slices"
	"strings"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/job"
	"github.com/spanlite/spanlite/sql/settings"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/syntax/ast"
)

// This file has the limits for backups and change feeds of roles that are not superusers. The node writes these with its own rights
// on files, buckets and the network, and a backup has the rows and password hashes of all roles. So membership in a predefined role is
// not enough. A superuser must also have listed the destination in a setting.

// jobRoles has the predefined role for each kind of job that other roles than superusers may create.
var jobRoles = map[job.Kind]catalog.ID{
	job.Backup: catalog.RoleCreateBackup, job.Schedule: catalog.RoleCreateBackup, job.Changefeed: catalog.RoleCreateChangefeed,
}

// Controls reports whether a role may see the details of a job, and pause, resume and cancel it.
func Controls(rights catalog.Rights, role catalog.ID, j *job.Job) bool {
	group, ok := jobRoles[j.Kind]
	return rights.IsSuperuser(role) || ok && rights.HasRightsOf(role, group) && rights.HasRightsOf(role, j.Creator)
}

// requireRole returns an error unless the current role has the privileges of a predefined role.
func (u *Runner) requireRole(group catalog.ID, action string) error {
	coll := u.State.Catalog()
	if coll.Rights().HasRightsOf(u.State.UserID, group) {
		return nil
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to %s", action).
		WithDetail("Only roles with privileges of the \"%s\" role may %s.", catalog.NameOf(coll.ByID(group)), action)
}

// requireListed returns an error unless the current role is a superuser, or a setting lists the destination of a URL.
func (u *Runner) requireListed(setting, location string) error {
	list, err := u.State.Vars.Get(setting)
	if err != nil || u.State.IsSuperuser() || slices.Contains(strings.Fields(list), destination(location)) {
		return err
	}
	return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to use this destination").
		WithHint("A superuser can list it in the setting \"%s\".", setting)
}

// targetOptions parses key_file and other options, and checks that the current role may use the location with this key. A key of the
// role's own choice would let it probe the node's files, and write backups that nobody else can restore.
func (u *Runner) targetOptions(location string, list []ast.Option, others ...string) (backupOptions, error) {
	o, err := parseBackupOptions(list, append(others, "key_file")...)
	if err == nil {
		err = u.requireListed(settings.BackupLocations, location)
	}
	if err != nil {
		return o, err
	}
	file, err := u.State.Vars.Get(settings.BackupKeyFile)
	if err != nil || u.State.IsSuperuser() || o.keyFile == file {
		return o, err
	}
	return o, sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied to choose the key of backups").
		WithHint("The option key_file must be the same as the setting \"%s\".", settings.BackupKeyFile)
}

// destination returns a URL without the parts that a role may choose: the credentials of a bucket, and all but the scheme, host and
// port of a webhook. It does not normalise paths, so no spelling leads to a place that is not listed.
func destination(location string) string {
	if u, err := url.Parse(strings.TrimPrefix(location, "webhook-")); err == nil && (u.Scheme == "http" || u.Scheme == "https") {
		return u.Scheme + "://" + u.Host
	}
	place, query, _ := strings.Cut(location, "?")
	if !strings.HasPrefix(place, "s3://") {
		return location
	}
	rest := slices.DeleteFunc(strings.Split(query, "&"), func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		return slices.Contains(settings.BucketCredentials, name)
	})
	return strings.TrimSuffix(place+"?"+strings.Join(rest, "&"), "?")
}
