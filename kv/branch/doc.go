// Package branch lets a copy of indexes share the storage of their origin.
//
// A Branch maps its indexes to those of the origin, and has the timestamp B of the copy. It behaves as if all rows that the origin
// had at B had been written to the branch at B. But nothing is written until it is needed. Sender hides this from the layers above.
//
// # Extents
//
// The keys of an index are divided into extents of about extentBytes. The bounds depend only on the rows of the origin at B, which
// never change. So all nodes find the same extents without agreement. An extent is in one of two states:
//
//	inherited   nobody has written it; reads go to the origin, at B
//	filled      the branch has its rows; the origin does not matter any more
//
// Before a request writes or locks a key, its gateway fills the extent. It copies the rows as versions at B (kv.OpFill), and then
// writes the extent's marker, also at B. A fill leaves out keys that have versions, so it can be repeated, and several nodes can
// do it at once. An extent without a marker counts as inherited, even if some of its rows have arrived. Markers are never removed,
// so nodes cache them.
//
// # Why reads are right
//
// A read at T of keys that the cache does not know to be filled takes three steps:
//
//  1. kv.OpNoteRead enters the branch's keys in the timestamp cache. It waits for writes in progress, and later ones get a
//     timestamp above T.
//  2. The gateway reads the markers. Each write before step 1 has come after the marker of its extent.
//  3. So an extent without a marker has no write at or below T, and the origin has its rows. Other extents are read as usual.
//
// A transaction records and verifies only the keys of the branch. A fill does not disturb this, because B is below every snapshot.
// The same holds for readers of changes.
//
// A follower may lack a fill although it has all writes up to T. So a branch is always read at the leaseholder.
//
// # The origin
//
// The origin may be a branch itself. It may also be changed or dropped. A kv.Pin makes garbage collection keep the versions that are
// visible at B, and no others. Reads of these versions set kv.Header.PinnedFor.
//
// The bounds of extents follow Muthitacharoen et al., "A Low-bandwidth Network File System", 2001.
package branch
