//go:build !unix

package server

import "io/fs"

func ownedByRoot(fs.FileInfo) bool { return false }
