package largeobject

import (
	"math"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/session"
	"github.com/spanlite/spanlite/sql/session/access"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
	"github.com/spanlite/spanlite/txn"
)

// This file implements the functions for large objects. lo_open returns a descriptor, which is valid until the transaction ends.
// Names and messages are those of PostgreSQL (be-fsstubs.c, inv_api.c).

// file is an open large object.
type file struct {
	*Object
	offset int64
	writes bool
	// savepoints is the number of savepoints when the object was opened. ROLLBACK TO an earlier one closes it.
	savepoints int
	// opened and used are the times of lo_open and of the last call with the descriptor.
	opened, used Time
}

// Time counts the calls that open or use descriptors in a transaction.
type Time int64

// Files is the state of large objects in a transaction.
type Files struct {
	state  *session.State
	access *access.Checker
	// mark returns the write mark of the running query, or nil if it has none.
	mark func() txn.Mark
	// list has the open objects. The index is the descriptor. Closed ones are nil.
	list []*file
	// closed is the last time at which the client has closed a descriptor.
	now, closed Time
	cache       Cache
	// cacheBytes is the memory of cache that is accounted for.
	cacheBytes int64
}

// NewFiles returns the large objects of a session.
func NewFiles(s *session.State, checker *access.Checker, mark func() txn.Mark) *Files {
	return &Files{state: s, access: checker, mark: mark}
}

// Reset is called at the end of a transaction. It forgets all descriptors.
func (fs *Files) Reset() { *fs = Files{state: fs.state, access: fs.access, mark: fs.mark} }

// Now returns the present time.
func (fs *Files) Now() Time { return fs.now }

// CloseSince closes the descriptors that were opened after time t.
func (fs *Files) CloseSince(t Time) { fs.closeFiles(func(f *file) bool { return f.opened > t }) }

// Release is called when the savepoints from index i on are released. Their descriptors now belong to the enclosing one.
func (fs *Files) Release(i int) {
	for _, f := range fs.list {
		if f != nil {
			f.savepoints = min(f.savepoints, i)
		}
	}
}

// MovedSince reports whether a descriptor that was open at time t may have been moved or closed since. A statement that has done
// this cannot start over.
func (fs *Files) MovedSince(t Time) bool {
	return fs.closed > t || slices.ContainsFunc(fs.list, func(f *file) bool { return f != nil && f.opened <= t && f.used > t })
}

const (
	fileBytes = 512 // memory of an open large object

	// The modes of lo_open, which PostgreSQL calls INV_WRITE and INV_READ.
	modeWrite = 0x20000
	modeRead  = 0x40000

	// valueBytesMax is the maximum size of a value of type bytea.
	valueBytesMax = 1<<30 - 5
)

// Functions has the SQL functions for large objects by their signatures (see expr.SystemFunc).
var Functions = map[string]func(*Files, *expr.EvalContext, []types.Datum) (types.Datum, error){
	"lo_creat(int4) volatile returns oid": func(fs *Files, _ *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
		return fs.createLargeObject(0, nil)
	},
	"lo_create(oid) volatile returns oid": func(fs *Files, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return fs.createLargeObject(catalog.ID(args[0].OID()), nil)
	},
	"lo_from_bytea(oid, bytea) volatile returns oid": func(fs *Files, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return fs.createLargeObject(catalog.ID(args[0].OID()), args[1].Bytes())
	},
	"lo_unlink(oid) volatile returns int4": func(fs *Files, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return types.NewInt(1), fs.unlink(catalog.ID(args[0].OID()))
	},
	"lo_open(oid, int4) volatile returns int4": func(fs *Files, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return fs.openFile(catalog.ID(args[0].OID()), args[1].Int())
	},
	"lo_close(int4) volatile returns int4": func(fs *Files, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		if _, err := fs.descriptor(args[0]); err != nil {
			return types.Null, err
		}
		fs.closeFile(int(args[0].Int()))
		fs.closed = fs.now
		return types.NewInt(0), nil
	},
	"loread(int4, int4) volatile returns bytea": func(fs *Files, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		f, err := fs.descriptor(args[0])
		if err != nil {
			return types.Null, err
		}
		b, err := f.read(fs, ec, f.offset, max(0, args[1].Int()))
		f.offset += int64(len(b))
		return types.NewBytes(b), err
	},
	"lowrite(int4, bytea) volatile returns int4": func(fs *Files, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		f, err := fs.writableFile("lowrite()", args[0])
		if err != nil {
			return types.Null, err
		}
		n, err := f.write(fs, args[1].Bytes(), f.offset)
		f.offset += n
		return types.NewInt(n), err
	},
	"lo_lseek(int4, int4, int4) volatile returns int4":   (*Files).seek,
	"lo_lseek64(int4, int8, int4) volatile returns int8": (*Files).seek64,
	"lo_tell(int4) volatile returns int4": func(fs *Files, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		f, err := fs.descriptor(args[0])
		if err == nil && f.offset > math.MaxInt32 {
			err = sqlstate.New(sqlstate.NumericOutOfRange, "lo_tell result out of range for large-object descriptor %d", args[0].Int())
		}
		if err != nil {
			return types.Null, err
		}
		return types.NewInt(f.offset), nil
	},
	"lo_tell64(int4) volatile returns int8": func(fs *Files, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		f, err := fs.descriptor(args[0])
		if err != nil {
			return types.Null, err
		}
		return types.NewInt(f.offset), nil
	},
	"lo_truncate(int4, int4) volatile returns int4": func(fs *Files, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return fs.truncateFile("lo_truncate()", ec, args)
	},
	"lo_truncate64(int4, int8) volatile returns int4": func(fs *Files, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return fs.truncateFile("lo_truncate64()", ec, args)
	},
	"lo_get(oid) (oid, int8, int4) volatile returns bytea": func(fs *Files, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		f, err := fs.openLargeObject(catalog.ID(args[0].OID()), false)
		if err != nil {
			return types.Null, err
		}
		defer f.Close()
		offset, n := int64(0), int64(-1)
		if len(args) > 1 {
			if offset, n = args[1].Int(), args[2].Int(); n < 0 {
				return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "requested length cannot be negative")
			}
			if offset < 0 || offset > SizeMax {
				return types.Null, badSeek(offset)
			}
		}
		b, err := f.read(fs, ec, offset, n)
		return types.NewBytes(b), err
	},
	"lo_put(oid, int8, bytea) volatile returns void": func(fs *Files, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		if fs.state.ReadOnly() {
			return types.Null, session.ReadOnlyError("lo_put()")
		}
		f, err := fs.openLargeObject(catalog.ID(args[0].OID()), true)
		if err != nil {
			return types.Null, err
		}
		if offset := args[1].Int(); offset < 0 || offset > SizeMax {
			return types.Null, badSeek(offset)
		}
		_, err = f.write(fs, args[2].Bytes(), args[1].Int())
		return types.NewString(""), err
	},
	"lo_import(text) (text, oid) volatile returns oid": (*Files).importFile,
	"lo_export(oid, text) volatile returns int4":       (*Files).exportFile,
}

func badSeek(offset int64) error {
	return sqlstate.New(sqlstate.InvalidParameterValue, "invalid large object seek target: %d", offset)
}

// createLargeObject creates a large object with the given data.
func (fs *Files) createLargeObject(id catalog.ID, data []byte) (types.Datum, error) {
	o, err := fs.newLargeObject(id)
	if err != nil {
		return types.Null, err
	}
	return types.NewOID(types.OID(o.ID())), o.Write(fs.state.Ctx, fs.state.Txn.Catalog, data, 0)
}

func (fs *Files) newLargeObject(id catalog.ID) (*Object, error) {
	if fs.state.ReadOnly() {
		return nil, session.ReadOnlyError("lo_create()")
	}
	fs.state.EnsureTxn()
	o, err := fs.state.Txn.Catalog.LargeObjects().Create(fs.state.Ctx, id, fs.state.UserID)
	if err != nil {
		return nil, err
	}
	return Open(fs.state.Txn.KV, &fs.cache, o), nil
}

// openFile implements lo_open.
func (fs *Files) openFile(id catalog.ID, mode int64) (types.Datum, error) {
	if mode&(modeRead|modeWrite) == 0 {
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "invalid flags for opening a large object: %d", mode)
	}
	f, err := fs.openLargeObject(id, mode&modeWrite != 0)
	if err == nil && !f.writes {
		err = f.Freeze(fs.state.Ctx)
	}
	if err != nil {
		return types.Null, err
	}
	if err := fs.state.HoldInTxn(fileBytes); err != nil {
		f.Close()
		return types.Null, err
	}
	fd := slices.Index(fs.list, nil)
	if fd < 0 {
		fd, fs.list = len(fs.list), append(fs.list, nil)
	}
	fs.now++
	fs.list[fd], f.opened = f, fs.now
	return types.NewInt(int64(fd)), nil
}

// openLargeObject checks the privileges on a large object. If it is opened for writing, nobody can delete it until the transaction
// ends.
func (fs *Files) openLargeObject(id catalog.ID, writes bool) (*file, error) {
	fs.state.EnsureTxn()
	lock, need := kv.LockNone, catalog.PrivSelect
	if writes {
		if fs.state.ReadOnly() {
			return nil, session.ReadOnlyError("lo_open(INV_WRITE)")
		}
		lock, need = kv.LockKeyShare, catalog.PrivSelect|catalog.PrivUpdate
	}
	objects, at := fs.state.Txn.Catalog.LargeObjects(), txn.Snapshot{}
	if !writes {
		at.Writes = fs.mark()
		objects = objects.In(session.CatalogTxn{Txn: fs.state.Txn.KV}.Fixed(at))
	}
	o, err := objects.Get(fs.state.Ctx, id, lock)
	if err != nil {
		return nil, err
	}
	now, err := fs.access.PresentLargeObject(o)
	if err != nil {
		return nil, err
	}
	if !fs.access.ThenAndNow(fs.state.Txn.Catalog, fs.state.UserID, o, now, access.Holds(fs.state.UserID, need)) && !fs.state.Vars.OpenLargeObjects {
		return nil, catalog.PermissionDenied(o)
	}
	f := &file{Object: Open(fs.state.Txn.KV, &fs.cache, o), writes: writes, savepoints: len(fs.state.Txn.Savepoints)}
	f.at = at
	return f, nil
}

// unlink deletes a large object.
func (fs *Files) unlink(id catalog.ID) error {
	if fs.state.ReadOnly() {
		return session.ReadOnlyError("lo_unlink()")
	}
	fs.state.EnsureTxn()
	o, err := fs.state.Txn.Catalog.LargeObjects().Get(fs.state.Ctx, id, kv.LockUpdate)
	if err != nil {
		return err
	}
	if !fs.state.Txn.Catalog.Rights().Owns(fs.state.UserID, &o.Header) && !fs.state.Vars.OpenLargeObjects {
		return catalog.MustOwn(o)
	}
	fs.closeFiles(func(f *file) bool { return f.ID() == id })
	return fs.state.Txn.Catalog.LargeObjects().Remove(fs.state.Ctx, o)
}

// descriptor returns the open large object with a descriptor.
func (fs *Files) descriptor(fd types.Datum) (*file, error) {
	if i := fd.Int(); i >= 0 && i < int64(len(fs.list)) && fs.list[i] != nil {
		fs.now++
		fs.list[i].used = fs.now
		return fs.list[i], nil
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "invalid large-object descriptor: %d", fd.Int())
}

// writableFile is like descriptor for a function that writes. The transaction may have become read-only since lo_open.
func (fs *Files) writableFile(function string, fd types.Datum) (*file, error) {
	if fs.state.ReadOnly() {
		return nil, session.ReadOnlyError(function)
	}
	f, err := fs.descriptor(fd)
	if err == nil && !f.writes {
		err = sqlstate.New(sqlstate.ObjectNotInPrereqState, "large object descriptor %d was not opened for writing", fd.Int())
	}
	return f, err
}

// closeFile closes the open large object with a descriptor.
func (fs *Files) closeFile(fd int) {
	fs.list[fd].Close()
	fs.list[fd] = nil
	_ = fs.state.HoldInTxn(-fileBytes)
}

// closeFiles closes the open large objects for which f returns true.
func (fs *Files) closeFiles(f func(*file) bool) {
	for fd, file := range fs.list {
		if file != nil && f(file) {
			fs.closeFile(fd)
		}
	}
}

// RollBack is called after a rollback to the savepoint with index i. The other descriptors keep their offsets, as in
// PostgreSQL.
func (fs *Files) RollBack(i int) {
	fs.closeFiles(func(f *file) bool { return f.savepoints > i })
	fs.cache.RolledBack()
}

// read returns up to n bytes at an offset, or all if n is -1.
func (f *file) read(fs *Files, ec *expr.EvalContext, offset, n int64) ([]byte, error) {
	// The size costs a read of the last chunk. A small request needs little memory even if it goes beyond the end.
	if n < 0 || n > catalog.LargeObjectChunk {
		size, err := f.Size(ec.Ctx)
		if err != nil {
			return nil, err
		}
		if rest := max(0, size-offset); n < 0 || n > rest {
			n = rest
		}
	}
	if n > valueBytesMax {
		return nil, sqlstate.New(sqlstate.ProgramLimitExceeded, "large object read request is too large")
	}
	if err := ec.Room(n); err != nil {
		return nil, err
	}
	b := make([]byte, n)
	got, err := f.Read(ec.Ctx, b, offset)
	if err != nil {
		return nil, err
	}
	if got < len(b)/2 {
		b = slices.Clone(b[:got])
	}
	size := fs.cache.Bytes()
	if err := fs.state.HoldInTxn(size - fs.cacheBytes); err != nil {
		return nil, err
	}
	fs.cacheBytes = size
	return b[:got], nil
}

func (f *file) write(fs *Files, b []byte, offset int64) (int64, error) {
	if int64(len(b))+offset > SizeMax {
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, "invalid large object write request size: %d", len(b))
	}
	return int64(len(b)), f.Write(fs.state.Ctx, fs.state.Txn.Catalog, b, offset)
}

func (fs *Files) seek(ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	d, err := fs.seek64(ec, args)
	if err == nil && d.Int() > math.MaxInt32 {
		err = sqlstate.New(sqlstate.NumericOutOfRange, "lo_lseek result out of range for large-object descriptor %d", args[0].Int())
	}
	return d, err
}

func (fs *Files) seek64(ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	f, err := fs.descriptor(args[0])
	if err != nil {
		return types.Null, err
	}
	to := args[1].Int()
	switch whence := args[2].Int(); whence {
	case 0:
	case 1:
		to += f.offset
	case 2:
		size, err := f.Size(ec.Ctx)
		if err != nil {
			return types.Null, err
		}
		to += size
	default:
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "invalid whence setting: %d", whence)
	}
	if to < 0 || to > SizeMax {
		return types.Null, badSeek(to)
	}
	f.offset = to
	return types.NewInt(to), nil
}

func (fs *Files) truncateFile(function string, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	f, err := fs.writableFile(function, args[0])
	if err != nil {
		return types.Null, err
	}
	size := args[1].Int()
	if size < 0 || size > SizeMax {
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "invalid large object truncation target: %d", size)
	}
	return types.NewInt(0), f.Truncate(ec.Ctx, fs.state.Txn.Catalog, size)
}
