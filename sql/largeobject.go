package sql

import (
	"math"
	"slices"

	"github.com/spanlite/spanlite/kv"
	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/catalog/largeobject"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file implements the functions for large objects. lo_open returns a descriptor, which is valid until the transaction ends.
// Names and messages are those of PostgreSQL (be-fsstubs.c, inv_api.c).

// largeObjectFile is an open large object.
type largeObjectFile struct {
	*largeobject.Object
	offset int64
	writes bool
	// savepoints is the number of savepoints when the object was opened. ROLLBACK TO an earlier one closes it.
	savepoints int
	// opened and used are the times of lo_open and of the last call with the descriptor.
	opened, used fileTime
}

// fileTime counts the calls that open or use descriptors in a transaction.
type fileTime int64

// openFiles is the state of large objects in a transaction.
type openFiles struct {
	// list has the open objects. The index is the descriptor. Closed ones are nil.
	list []*largeObjectFile
	// closed is the last time at which the client has closed a descriptor.
	now, closed fileTime
	cache       largeobject.Cache
	// cacheBytes is the memory of cache that is accounted for.
	cacheBytes int64
}

// movedSince reports whether a descriptor that was open at time t may have been moved or closed since. A statement that has done
// this cannot start over.
func (o *openFiles) movedSince(t fileTime) bool {
	return o.closed > t || slices.ContainsFunc(o.list, func(f *largeObjectFile) bool { return f != nil && f.opened <= t && f.used > t })
}

const (
	fileBytes = 512 // memory of an open large object

	// The modes of lo_open, which PostgreSQL calls INV_WRITE and INV_READ.
	modeWrite = 0x20000
	modeRead  = 0x40000

	// valueBytesMax is the maximum size of a value of type bytea.
	valueBytesMax = 1<<30 - 5
)

// largeObjectFunctions are the functions for large objects.
var largeObjectFunctions = map[string]func(*Session, *expr.EvalContext, []types.Datum) (types.Datum, error){
	"lo_creat": func(s *Session, _ *expr.EvalContext, _ []types.Datum) (types.Datum, error) {
		return s.createLargeObject(0, nil)
	},
	"lo_create": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return s.createLargeObject(catalog.ID(args[0].OID()), nil)
	},
	"lo_from_bytea": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return s.createLargeObject(catalog.ID(args[0].OID()), args[1].Bytes())
	},
	"lo_unlink": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return types.NewInt(1), s.unlink(catalog.ID(args[0].OID()))
	},
	"lo_open": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		return s.openFile(catalog.ID(args[0].OID()), args[1].Int())
	},
	"lo_close": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		if _, err := s.file(args[0]); err != nil {
			return types.Null, err
		}
		s.closeFile(int(args[0].Int()))
		s.txn.files.closed = s.txn.files.now
		return types.NewInt(0), nil
	},
	"loread": func(s *Session, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		f, err := s.file(args[0])
		if err != nil {
			return types.Null, err
		}
		b, err := f.read(s, ec, f.offset, max(0, args[1].Int()))
		f.offset += int64(len(b))
		return types.NewBytes(b), err
	},
	"lowrite": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		f, err := s.writableFile(args[0])
		if err != nil {
			return types.Null, err
		}
		n, err := f.write(s, args[1].Bytes(), f.offset)
		f.offset += n
		return types.NewInt(n), err
	},
	"lo_lseek":   (*Session).seek,
	"lo_lseek64": (*Session).seek64,
	"lo_tell": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		f, err := s.file(args[0])
		if err == nil && f.offset > math.MaxInt32 {
			err = sqlstate.New(sqlstate.NumericOutOfRange, "lo_tell result out of range for large-object descriptor %d", args[0].Int())
		}
		if err != nil {
			return types.Null, err
		}
		return types.NewInt(f.offset), nil
	},
	"lo_tell64": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		f, err := s.file(args[0])
		if err != nil {
			return types.Null, err
		}
		return types.NewInt(f.offset), nil
	},
	"lo_truncate":   (*Session).truncateFile,
	"lo_truncate64": (*Session).truncateFile,
	"lo_get": func(s *Session, ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		f, err := s.openLargeObject(catalog.ID(args[0].OID()), false)
		if err != nil {
			return types.Null, err
		}
		defer f.Close()
		offset, n := int64(0), int64(-1)
		if len(args) > 1 {
			if offset, n = args[1].Int(), args[2].Int(); n < 0 {
				return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "requested length cannot be negative")
			}
			if offset < 0 || offset > largeobject.SizeMax {
				return types.Null, badSeek(offset)
			}
		}
		b, err := f.read(s, ec, offset, n)
		return types.NewBytes(b), err
	},
	"lo_put": func(s *Session, _ *expr.EvalContext, args []types.Datum) (types.Datum, error) {
		f, err := s.openLargeObject(catalog.ID(args[0].OID()), true)
		if err != nil {
			return types.Null, err
		}
		if offset := args[1].Int(); offset < 0 || offset > largeobject.SizeMax {
			return types.Null, badSeek(offset)
		}
		_, err = f.write(s, args[2].Bytes(), args[1].Int())
		return types.NewString(""), err
	},
	"lo_import": (*Session).importFile,
	"lo_export": (*Session).exportFile,
}

func badSeek(offset int64) error {
	return sqlstate.New(sqlstate.InvalidParameterValue, "invalid large object seek target: %d", offset)
}

// createLargeObject creates a large object with the given data.
func (s *Session) createLargeObject(id catalog.ID, data []byte) (types.Datum, error) {
	o, err := s.newLargeObject(id)
	if err != nil {
		return types.Null, err
	}
	return types.NewOID(types.OID(o.ID())), o.Write(&s.ctx, data, 0)
}

func (s *Session) newLargeObject(id catalog.ID) (*largeobject.Object, error) {
	if s.readsPast() {
		return nil, readOnlyError("lo_create()")
	}
	s.ensureTxn()
	o, err := s.txn.coll.CreateLargeObject(&s.ctx, id, s.userID)
	if err != nil {
		return nil, err
	}
	return largeobject.Open(s.txn.kv, &s.txn.files.cache, o), nil
}

// openFile implements lo_open.
func (s *Session) openFile(id catalog.ID, mode int64) (types.Datum, error) {
	if mode&(modeRead|modeWrite) == 0 {
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "invalid flags for opening a large object: %d", mode)
	}
	f, err := s.openLargeObject(id, mode&modeWrite != 0)
	if err == nil && !f.writes {
		err = f.Freeze(&s.ctx)
	}
	if err != nil {
		return types.Null, err
	}
	if err := s.holdInTxn(fileBytes); err != nil {
		f.Close()
		return types.Null, err
	}
	files := &s.txn.files
	fd := slices.Index(files.list, nil)
	if fd < 0 {
		fd, files.list = len(files.list), append(files.list, nil)
	}
	files.now++
	files.list[fd], f.opened = f, files.now
	return types.NewInt(int64(fd)), nil
}

// openLargeObject checks the privileges on a large object. If it is opened for writing, nobody can delete it until the transaction
// ends.
func (s *Session) openLargeObject(id catalog.ID, writes bool) (*largeObjectFile, error) {
	s.ensureTxn()
	lock, need := kv.LockNone, catalog.PrivSelect
	if writes {
		if s.readsPast() {
			return nil, readOnlyError("lo_open(INV_WRITE)")
		}
		lock, need = kv.LockKeyShare, catalog.PrivSelect|catalog.PrivUpdate
	}
	o, err := s.txn.coll.LargeObject(&s.ctx, id, lock)
	if err != nil {
		return nil, err
	}
	now, err := s.presentLargeObject(o)
	if err != nil {
		return nil, err
	}
	if !s.thenAndNow(s.txn.coll, s.userID, o, now, holds(s.userID, need)) && !s.vars.OpenLargeObjects {
		return nil, catalog.PermissionDenied(o)
	}
	return &largeObjectFile{Object: largeobject.Open(s.txn.kv, &s.txn.files.cache, o), writes: writes, savepoints: len(s.txn.savepoints)}, nil
}

// unlink deletes a large object.
func (s *Session) unlink(id catalog.ID) error {
	if s.readsPast() {
		return readOnlyError("lo_unlink()")
	}
	s.ensureTxn()
	o, err := s.txn.coll.LargeObject(&s.ctx, id, kv.LockUpdate)
	if err != nil {
		return err
	}
	if !s.txn.coll.Owns(s.userID, &o.Header) && !s.vars.OpenLargeObjects {
		return catalog.MustOwn(o)
	}
	s.closeFiles(func(f *largeObjectFile) bool { return f.ID() == id })
	return s.txn.coll.RemoveLargeObject(&s.ctx, o)
}

// file returns the open large object with a descriptor.
func (s *Session) file(fd types.Datum) (*largeObjectFile, error) {
	files := &s.txn.files
	if i := fd.Int(); i >= 0 && i < int64(len(files.list)) && files.list[i] != nil {
		files.now++
		files.list[i].used = files.now
		return files.list[i], nil
	}
	return nil, sqlstate.New(sqlstate.UndefinedObject, "invalid large-object descriptor: %d", fd.Int())
}

func (s *Session) writableFile(fd types.Datum) (*largeObjectFile, error) {
	f, err := s.file(fd)
	if err == nil && !f.writes {
		err = sqlstate.New(sqlstate.ObjectNotInPrereqState, "large object descriptor %d was not opened for writing", fd.Int())
	}
	return f, err
}

// closeFile closes the open large object with a descriptor.
func (s *Session) closeFile(fd int) {
	s.txn.files.list[fd].Close()
	s.txn.files.list[fd] = nil
	_ = s.holdInTxn(-fileBytes)
}

// closeFiles closes the open large objects for which f returns true.
func (s *Session) closeFiles(f func(*largeObjectFile) bool) {
	for fd, file := range s.txn.files.list {
		if file != nil && f(file) {
			s.closeFile(fd)
		}
	}
}

// rollBackFiles is called after a rollback to the savepoint with index i. The other descriptors keep their offsets, as in
// PostgreSQL.
func (s *Session) rollBackFiles(i int) {
	s.closeFiles(func(f *largeObjectFile) bool { return f.savepoints > i })
	s.txn.files.cache.RolledBack()
}

// read returns up to n bytes at an offset, or all if n is -1.
func (f *largeObjectFile) read(s *Session, ec *expr.EvalContext, offset, n int64) ([]byte, error) {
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
	files := &s.txn.files
	size := files.cache.Bytes()
	if err := s.holdInTxn(size - files.cacheBytes); err != nil {
		return nil, err
	}
	files.cacheBytes = size
	return b[:got], nil
}

func (f *largeObjectFile) write(s *Session, b []byte, offset int64) (int64, error) {
	if int64(len(b))+offset > largeobject.SizeMax {
		return 0, sqlstate.New(sqlstate.InvalidParameterValue, "invalid large object write request size: %d", len(b))
	}
	return int64(len(b)), f.Write(&s.ctx, b, offset)
}

func (s *Session) seek(ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	d, err := s.seek64(ec, args)
	if err == nil && d.Int() > math.MaxInt32 {
		err = sqlstate.New(sqlstate.NumericOutOfRange, "lo_lseek result out of range for large-object descriptor %d", args[0].Int())
	}
	return d, err
}

func (s *Session) seek64(ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	f, err := s.file(args[0])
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
	if to < 0 || to > largeobject.SizeMax {
		return types.Null, badSeek(to)
	}
	f.offset = to
	return types.NewInt(to), nil
}

func (s *Session) truncateFile(ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	f, err := s.writableFile(args[0])
	if err != nil {
		return types.Null, err
	}
	size := args[1].Int()
	if size < 0 || size > largeobject.SizeMax {
		return types.Null, sqlstate.New(sqlstate.InvalidParameterValue, "invalid large object truncation target: %d", size)
	}
	return types.NewInt(0), f.Truncate(ec.Ctx, s.txn.coll, size)
}
