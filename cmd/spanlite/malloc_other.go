//go:build !linux || !cgo

package main

// tuneMalloc does nothing, because the program does not use the allocator of glibc.
func tuneMalloc() {}
