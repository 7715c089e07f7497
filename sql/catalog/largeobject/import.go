package largeobject

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/spanlite/spanlite/sql/catalog"
	"github.com/spanlite/spanlite/sql/expr"
	"github.com/spanlite/spanlite/sql/sqlstate"
	"github.com/spanlite/spanlite/sql/types"
)

// This file implements lo_import and lo_export, which copy between a large object and a file of the gateway.

// importFile implements lo_import.
func (fs *Files) importFile(ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	path, id := args[0].Str(), catalog.ID(0)
	if len(args) > 1 {
		id = catalog.ID(args[1].OID())
	}
	if err := fs.checkServerFile("lo_import", path); err != nil {
		return types.Null, err
	}
	file, err := os.Open(path)
	if err != nil {
		return types.Null, fileError("open", path, err)
	}
	defer file.Close()
	o, err := fs.newLargeObject(id)
	if err != nil {
		return types.Null, err
	}
	buf := make([]byte, catalog.LargeObjectChunk)
	for offset := int64(0); ; {
		n, err := file.Read(buf)
		if err == io.EOF {
			return types.NewOID(types.OID(o.ID())), nil
		}
		if err != nil {
			return types.Null, fileError("read", path, err)
		}
		if err := o.Write(ec.Ctx, fs.state.Txn.Catalog, buf[:n], offset); err != nil {
			return types.Null, err
		}
		if err := ec.Canceled(); err != nil {
			return types.Null, err
		}
		offset += int64(n)
	}
}

// exportFile implements lo_export.
func (fs *Files) exportFile(ec *expr.EvalContext, args []types.Datum) (types.Datum, error) {
	path := args[1].Str()
	if err := fs.checkServerFile("lo_export", path); err != nil {
		return types.Null, err
	}
	o, err := fs.openLargeObject(catalog.ID(args[0].OID()), false)
	if err != nil {
		return types.Null, err
	}
	defer o.Close()
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return types.Null, fileError("create", path, err)
	}
	defer file.Close()
	buf := make([]byte, catalog.LargeObjectChunk)
	for offset, n := int64(0), len(buf); n == len(buf); offset += int64(n) {
		if n, err = o.Read(ec.Ctx, buf, offset); err != nil {
			return types.Null, err
		}
		if _, err := file.Write(buf[:n]); err != nil {
			return types.Null, fileError("write", path, err)
		}
		if err := ec.Canceled(); err != nil {
			return types.Null, err
		}
	}
	if err := file.Close(); err != nil {
		return types.Null, fileError("close", path, err)
	}
	return types.NewInt(1), nil
}

// checkServerFile returns an error unless the function may use the file. Pipes and devices are refused, because a statement that
// waits for them could not be cancelled.
func (fs *Files) checkServerFile(function, path string) error {
	if !fs.state.IsSuperuser() {
		return sqlstate.New(sqlstate.InsufficientPrivilege, "permission denied for function %s", function)
	}
	if !filepath.IsAbs(path) {
		return sqlstate.New(sqlstate.InvalidName, "relative path not allowed for %s", function)
	}
	if info, err := os.Stat(path); err == nil && !info.Mode().IsRegular() {
		return sqlstate.New(sqlstate.WrongObjectType, "server file \"%s\" is not a regular file", path)
	}
	return nil
}

// fileError returns the error for a failed operation on a file of the server.
func fileError(verb, path string, err error) error {
	code, reason := sqlstate.IOError, err.Error()
	if e, ok := errors.AsType[*fs.PathError](err); ok {
		reason = e.Err.Error()
	}
	switch {
	case errors.Is(err, fs.ErrNotExist):
		code, reason = sqlstate.UndefinedFile, "No such file or directory"
	case errors.Is(err, fs.ErrPermission):
		code, reason = sqlstate.InsufficientPrivilege, "Permission denied"
	}
	return sqlstate.New(code, "could not %s server file \"%s\": %s", verb, path, reason)
}
