// Package backup defines how backups are stored, and reads the rows of a cluster as of any moment that they cover. It interprets
// no keys and values. Package server decides what to write and when.
//
// # Layers
//
// A location is a folder or a path in S3 with the backups of one cluster. It holds layers of three kinds:
//
//	full          F1                        F2                  all rows at one timestamp
//	incremental    (------](------](--------](------]           all versions in an interval of time
//	archive                                          (](](](]   the same, for a few seconds
//	              ----------------------------------------------> time
//
// The rows at a time T are those of the last full layer up to T, changed by the versions between this layer and T. So T can be
// restored if layers cover this interval without a gap. A layer does not refer to other layers, and layers may overlap. So
// archiving continues during a full backup, and two processes that write the same layer cannot damage the location.
//
// # Objects
//
//	LOCATION                the cluster, and whether there is a key
//	LATEST                  the newest layer, as a manifest without files; it shows the loss of this layer (gap.go)
//	manifests/LAYER         the list of the layer's files, with their checksums and key bounds
//	data/LAYER/RANDOM       a file of records in key order (file.go)
//	data/LAYER/PROGRESS     the part of an unfinished layer that is already written
//
// LAYER is made of the kind and the timestamps (Layer.String), so one listing shows which moments can be restored. A layer exists
// when its manifest does. The manifest is written last and deleted first. Files have random names and never change.
//
// With a key, all objects except LOCATION are encrypted and authenticated together with their names (key.go).
//
// # Reading
//
// Snapshot.Scan merges the files that overlap a span. It holds a bounded number of them in memory, and checks each before it uses
// a record. If more files overlap each other, it first merges some into temporary files, as an external sort does (merge.go).
package backup
