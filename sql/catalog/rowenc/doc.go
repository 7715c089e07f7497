// Package rowenc encodes rows as keys and values, and decodes them.
//
// # Keys
//
// The key of an index entry is keys.IndexPrefix(table, index) followed by the index columns. Each column has a marker and an
// order-preserving encoding (key.go). In some entries of secondary indexes, the columns of the primary key follow. These are all
// entries of an index that is not unique, and entries of a unique index that contain a NULL that counts as distinct.
//
//	marker: 0x01 NULL (first) | 0x02 a value follows | 0x03 NULL (last)
//
// In a descending column, all bytes of the value are inverted, but not the marker.
//
// An inverted index has one column, whose bytes come from package inverted. It can have any number of entries for a row.
// GiST and SP-GiST indexes of ranges have a few side entries for each row, which form interval trees (rangetree.go).
// An index whose expressions may not be repeatable also stores its values under the primary key of each row (kept.go).
//
// # Row values
//
// This is version 1. Integers are little-endian. n is the number of columns that the table had when the row was written,
// including dropped ones:
//
//	 0         1      3
//	+---------+------+-------------+---------------+------------------+----------
//	| version | n  2 | null bitmap | fixed section | ends of variable | variable
//	|  (1)    |      | (n+7)/8     |               | columns, 4 each  | data
//	+---------+------+-------------+---------------+------------------+----------
//
// Every column of a fixed-width type has a position in the fixed section, even if it is NULL. The offset of a column is therefore
// constant for a table version. Primary key columns are not stored in the value if the key contains their exact value. Columns
// with numbers greater than n were added later. Their value is Column.Missing.
//
// A row with version 2 has references to large values, which are stored apart (external.go).
//
// # Entry values
//
//	version(1) pk length (uvarint) pk bytes, then for each extra column
//	length+1 (uvarint, 0 is NULL) and bytes
//
// The pk bytes are the encoded primary key columns. Only entries of unique indexes have them. The extra columns are the INCLUDE
// columns, and the key columns whose exact value cannot be decoded from the key. For example, the key of a numeric has no scale,
// and that of a char(n) has no trailing blanks.
//
// The value of an entry of an inverted index ends with its payload (inverted.Entry).
//
// # Decoding
//
// A Decoder has the position of each selected column and decodes only these. It allocates no memory for values that fit in a
// Datum or can refer to the memory of the row. Decoders and Codecs are immutable and shared.
package rowenc
