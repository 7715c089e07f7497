// Package backupjob runs backups and restores as jobs of the cluster. Package backup has their format.
//
// A backup is a job that writes one layer to a location (backup.go). A schedule is a job that writes layers periodically
// (schedule.go). layer.go divides the work for a layer between the nodes, and export.go copies their keys to files.
package backupjob
