// Package job keeps work that must continue after a transaction or a process has ended.
//
// A job is a row of a system table. One process owns the job and works on it. If that process ends, another one claims the job
// and continues from the state in the row. Each write of the row checks the owner, so a former owner cannot record anything.
//
// There are two families of jobs. Package schemachange runs its own kinds directly on the Queue, mostly as a part of a statement.
// A Runner runs all other kinds, such as backups. Operators can pause, resume and cancel these, and see how they have ended:
//
//	Paused <──> Running ──> Succeeded
//	   │         │   └────> Failing ────> Failed
//	   └─────────┴────────> Cancelling ─> Cancelled
//
// A job of either family pauses itself after it has ended a process twice (crash.go).
//
// # Adding a kind of job
//
// Add a Kind, implement Worker, and list it in jobWorkers in server/jobs.go:
//
//	func (w *worker) Run(ctx context.Context, run *job.Run) error {
//		task, done := decodeTask(run.Job.Payload), decodeProgress(run.Job.Progress)
//		for !done.all() {
//			if err := step(ctx, task, &done); err != nil {
//				return err // the Runner retries, unless the error is job.Permanent(err)
//			}
//			err := run.Checkpoint(ctx, func(s *job.State) { s.Progress, s.Fraction = done.encode(), done.fraction() })
//			if err != nil {
//				return err
//			}
//		}
//		return nil
//	}
//
// The work after the last checkpoint can happen twice, and for a moment on two nodes at once. Work in the database happens
// exactly once if it commits together with Run.CheckpointIn. A Worker that has something to undo also implements Cleaner.
//
// # Creating a job in a statement
//
// Runner.Create writes the row in the transaction of a statement, so the job starts only if that commits:
//
//	state.EnsureTxn()
//	id, err := jobs.Create(state.Ctx, state.Txn.Catalog, job.Spec{Kind: job.Changefeed, Creator: state.UserID, Payload: payload})
//
// A statement that waits for its job uses a separate transaction instead:
//
//	id, err := jobs.Start(state.Ctx, spec)
//	j, err := jobs.Wait(state.Ctx, id) // j.Progress has the result
//
// # Costs and copies
//
// The sweep of schema changes wakes the Runner if it sees one of its jobs. So the Runner of a cluster without jobs does nothing.
// Finished jobs move to a history, which no sweep reads.
//
// A job records the ID of its cluster. In a cluster that was restored from a backup, the jobs of the source are paused until an
// operator resumes them. They would otherwise write to the files and read from the slots that the source still uses.
package job
