//go:build !linux || !cgo

package main

// These functions do nothing, because the program does not use the allocator of glibc.

func tuneMalloc() {}
func trimMalloc() {}
